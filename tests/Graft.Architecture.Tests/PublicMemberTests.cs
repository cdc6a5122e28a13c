namespace Graft.Architecture.Tests;

/// <summary>
/// Checks that inner projects gain no public members. Released members stay public, but new ones must be internal and
/// shared with Graft's own projects through <c>InternalsVisibleTo</c>.
/// </summary>
public sealed class PublicMemberTests
{
    // The only members of an inner project that applications use: the embedded database, its replication mode,
    // its settings, extensions, transactions and row changes, and the ID of a write, which applications store.
    private static readonly string[] EmbeddedApi =
    [
        "Graft.Sqlite.SqliteDatabase.",
        "Graft.Sqlite.ChangeRetention",
        "Graft.Sqlite.ChangeStream",
        "Graft.Sqlite.ClusterSetting",
        "Graft.Sqlite.SqlActivity",
        "Graft.Sqlite.SqlAnswer.RolledBackFrom.",
        "Graft.Sqlite.SqlRequest.TimeLimit.",
        "Graft.Sqlite.SqlTransactionOptions.",
        "Graft.Sqlite.RowChange",
        "Graft.Sqlite.SqlTransactionOptions.",
        "Graft.Sqlite.SqliteStateMachine.ChangeRetention.",
        "Graft.Sqlite.ReplicationMode",
        "Graft.Sqlite.SqlWritten.Warning.",
        "Graft.Sqlite.SqliteExtension",
        "Graft.Sqlite.SqliteOptions.Extensions.",
        "Graft.Sqlite.SqliteOptions.MemoryBytes.",
        "Graft.Sqlite.SqliteOptions.Replication.",
        "Graft.Sqlite.SqliteStateMachine.Replication.",
        "Graft.WriteId.Origin.",
    ];

    // The projects that applications reference. All others are inner projects.
    private static readonly string[] Outer =
    [
        "Graft",
        "Graft.AspNetCore",
        "Graft.Client",
        "Graft.Coordination",
        "Graft.Data.Core",
        "Graft.DataProtection",
        "Graft.EntityFrameworkCore",
        "Graft.Grpc",
        "Graft.Server",
        "Graft.TestServer",
    ];

    public static TheoryData<string> Inner =>
        [
            .. Repository
                .Projects()
                .Except(Outer, StringComparer.Ordinal)
                .Where(static inner => File.Exists(NewOf(inner))),
        ];

    [Theory]
    [MemberData(nameof(Inner))]
    public void An_inner_project_gets_no_new_public_member(string project) =>
        Repository.AssertNone(
            File.ReadLines(NewOf(project))
                .Where(static line =>
                    !line.StartsWith('#')
                    && !EmbeddedApi.Any(prefix => NameIn(line).StartsWith(prefix, StringComparison.Ordinal))
                )
        );

    // Skips modifiers such as static and override.
    private static string NameIn(string line) => line[Math.Max(0, line.IndexOf("Graft.", StringComparison.Ordinal))..];

    private static string NewOf(string project) =>
        Path.Combine(Repository.Root, "src", project, "PublicAPI.Unshipped.txt");
}
