namespace Graft.Network;

/// <summary>The result of a fetch by <see cref="SnapshotFetcher"/>.</summary>
/// <param name="Outcome">The outcome of the fetch.</param>
/// <param name="Refusal">The reason, if the fetch was refused.</param>
/// <param name="Text">A one-sentence error message, or empty on success.</param>
/// <param name="ReceivedBytes">The number of bytes that this fetch received.</param>
internal readonly record struct SnapshotFetch(
    SnapshotFetchOutcome Outcome,
    SnapshotRefusal Refusal,
    string Text,
    long ReceivedBytes
);

/// <summary>The outcome of a snapshot fetch.</summary>
internal enum SnapshotFetchOutcome
{
    /// <summary>The sink has received every byte.</summary>
    Complete,

    /// <summary>The node is unreachable or refused the connection.</summary>
    Unreachable,

    /// <summary>The node declined to send the snapshot. <see cref="SnapshotFetch.Refusal"/> gives the reason.</summary>
    Refused,

    /// <summary>The connection broke or delivered unexpected data. Resume from the sink's offset.</summary>
    Lost,

    /// <summary>No data arrived within the stall timeout. Resume from the sink's offset.</summary>
    Stalled,

    /// <summary>The sink aborted the fetch.</summary>
    SinkRefused,
}
