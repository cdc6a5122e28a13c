using Graft.Sqlite;

namespace Graft.Testing;

/// <summary>Chooses the replication mode of the servers that tests start.</summary>
internal static class ServerReplication
{
    private const string Variable = "GRAFT_TEST_REPLICATION";

    /// <summary>The mode in <c>GRAFT_TEST_REPLICATION</c>, or else the product's default.</summary>
    internal static ReplicationMode Mode { get; } =
        Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } name
            ? ReplicationModeNames.Parse(name)
                ?? throw new InvalidOperationException(
                    $"{Variable} must be 'effects' or 'statements', but was '{name}'."
                )
            : SqliteOptions.DefaultReplication;
}
