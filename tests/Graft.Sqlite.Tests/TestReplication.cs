namespace Graft.Sqlite.Tests;

/// <summary>Chooses the replication mode in which the current test runs.</summary>
/// <remarks>
/// The suite uses effects replication, unless <c>GRAFT_TEST_REPLICATION=statements</c> is set. A test of a mechanism
/// that only one mode has carries the trait <c>Replication</c>, and always runs in that mode.
/// </remarks>
internal static class TestReplication
{
    internal const string Trait = "Replication";
    internal const string Statements = nameof(ReplicationMode.Statements);
    internal const string Effects = nameof(ReplicationMode.Effects);

    /// <summary>
    /// Marks a slow test that replicates nothing, so that it doesn't run once per mode. <see cref="Mode"/> throws in
    /// such a test.
    /// </summary>
    internal const string None = "None";

    private const string Variable = "GRAFT_TEST_REPLICATION";

    private static readonly ReplicationMode Default = Environment.GetEnvironmentVariable(Variable) switch
    {
        null or "" or "effects" => ReplicationMode.Effects,
        "statements" => ReplicationMode.Statements,
        var other => throw new InvalidOperationException(
            $"{Variable} must be 'effects' or 'statements', but was '{other}'."
        ),
    };

    /// <summary>The mode of the current test. Read it on the test's own flow, not in a simulated node.</summary>
    internal static ReplicationMode Mode =>
        TestContext.Current.Test?.Traits.GetValueOrDefault(Trait) is { Count: > 0 } modes
            ? Enum.Parse<ReplicationMode>(modes.Single())
            : Default;
}
