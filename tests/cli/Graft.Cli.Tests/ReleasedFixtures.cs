using System.IO.Compression;
using System.Runtime.InteropServices;
using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>The files that released versions wrote. <c>tests/Releases/README.md</c> describes them.</summary>
internal static class ReleasedFixtures
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    internal static string PathOf(string release, string name) =>
        Path.Join(SourceTree.Root, "tests", "Releases", release, name);

    internal static async Task<string> ReadAsync(string release, string name) =>
        (await File.ReadAllTextAsync(PathOf(release, name), Token)).ReplaceLineEndings("\n").Trim();

    internal static Task ExtractAsync(string release, string name, string directory)
    {
        Assert.SkipUnless(
            SqliteLibrary.Load(null).Version == "3.53.4"
                && OperatingSystem.IsLinux()
                && RuntimeInformation.ProcessArchitecture == Architecture.X64,
            "Replaying the fixture's log requires the SQLite library that wrote it, which the fixture omits."
        );
        return ZipFile.ExtractToDirectoryAsync(PathOf(release, $"{name}.zip"), directory, Token);
    }

    /// <summary>Waits until a database has converted itself to effects replication and the newest rules.</summary>
    internal static Task UntilConvertedAsync(SqliteStateMachine machine) =>
        Poll.UntilAsync(
            () => machine.Replication == ReplicationMode.Effects && machine.SqlRulesVersion == RuleSets.Newest.Number,
            () => $"{machine.Replication} under rules {machine.SqlRulesVersion}"
        );

    /// <summary>Asserts that each database of a server converts, and then commits an interactive transaction.</summary>
    internal static async Task AssertConvertsAsync(GraftServer server)
    {
        foreach (HostedDatabase hosted in server.Databases!.All)
        {
            await AssertConvertsAsync(hosted.Database);
        }
    }

    /// <summary>Asserts that a database converts, and then commits an interactive transaction.</summary>
    internal static async Task AssertConvertsAsync(SqliteDatabase database)
    {
        const string Committed = "SELECT count(*) || '' FROM sqlite_master WHERE name = 'converted'";
        await UntilConvertedAsync(database.Machine);
        await using SqlTransaction transaction = await database.BeginAsync(null, HangLimit.Duration, Token);
        await ExecuteAsync("CREATE TABLE converted(a)");
        await ExecuteAsync("INSERT INTO converted VALUES ('first')");
        string read = TextOf(await ExecuteAsync("SELECT a FROM converted"));
        await ExecuteAsync($"INSERT INTO converted VALUES ('after {read}')");
        Assert.Equal("0", await QueryAsync(database, Committed));

        await transaction.CommitAsync(default, Token);

        Assert.Equal("first,after first", await QueryAsync(database, "SELECT group_concat(a) FROM converted"));

        async Task<SqlAnswer> ExecuteAsync(string sql)
        {
            SqlAnswer answer = await transaction.ExecuteAsync(new SqlRequest([new SqlStatement(sql)]), Token);
            Assert.Null(answer.FirstFailure);
            return answer;
        }
    }

    /// <summary>Runs a linearizable query that returns one text.</summary>
    internal static async Task<string> QueryAsync(SqliteDatabase database, string sql)
    {
        var query = new SqlQuery([new SqlStatement(sql)]);
        return TextOf((await database.QueryAsync(query, default, HangLimit.Duration, Token)).Answer);
    }

    private static string TextOf(SqlAnswer answer)
    {
        Assert.Null(answer.FirstFailure);
        return Assert.IsType<SqlRows>(Assert.Single(answer.Results))[0][0].Text;
    }
}
