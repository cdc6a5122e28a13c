namespace Graft;

/// <summary>
/// A gate that tells a retry from a different request with the same sequence number (docs/internals/entry-format.md,
/// S8). Requires effects replication.
/// </summary>
internal interface IComparingGate : ICommandGate
{
    /// <summary>Whether the applied state proves that every member can read request digests. Thread-safe.</summary>
    bool ComparesRequests { get; }

    /// <summary>
    /// Returns a value that is the same for all attempts of a request, or zero if the command doesn't determine the
    /// request. Accepts any bytes.
    /// </summary>
    ulong DigestOf(ReadOnlyMemory<byte> command);
}
