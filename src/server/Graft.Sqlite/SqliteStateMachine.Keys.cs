namespace Graft.Sqlite;

/// <summary><content>Identifies the requests that use idempotency keys.</content></summary>
public sealed partial class SqliteStateMachine : IComparingGate
{
    // Until a node has applied the cluster's agreement, the current engine is the node's own, which may be newer.
    bool IComparingGate.ComparesRequests =>
        EngineConfig.Current is { Rules.ComparesRequests: true } current
        && EngineConfig.InForce?.Value == current.Fingerprint.Value;

    ulong IComparingGate.DigestOf(ReadOnlyMemory<byte> command) => RequestDigest.OfCommand(command);
}
