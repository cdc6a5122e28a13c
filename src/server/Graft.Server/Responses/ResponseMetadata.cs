namespace Graft.Server;

/// <summary>The metadata that follows the results in a response.</summary>
/// <param name="Elapsed">The elapsed time, if requested.</param>
/// <param name="RaftIndex">The log index, if requested.</param>
/// <param name="Sequence">The sequence number of a queued write.</param>
/// <param name="Warning">A side effect of a successful request that the client must know about.</param>
internal readonly record struct ResponseMetadata(
    TimeSpan? Elapsed = null,
    ulong? RaftIndex = null,
    long? Sequence = null,
    string? Warning = null
);
