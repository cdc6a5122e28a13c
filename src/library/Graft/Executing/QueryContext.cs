using Graft.Consensus;

namespace Graft;

/// <summary>The circumstances of one query, and the log index of the state that it read.</summary>
/// <param name="applied">An index that the node had applied before the query began.</param>
internal sealed class QueryContext(LogIndex applied = default)
{
    /// <summary>The time at which the client stops waiting.</summary>
    internal Instant Deadline { get; init; } = Instant.Never;

    /// <inheritdoc cref="Network.CallRequest.Disconnected"/>
    internal CancellationToken Disconnected { get; init; }

    /// <summary>Whether the query's snapshot belongs to another group's log than <see cref="Applied"/>.</summary>
    internal bool IgnoresSnapshot { get; init; }

    /// <summary>The query saw all writes up to this index, and none after it. Final once there is a result.</summary>
    internal LogIndex Applied { get; private set; } = applied;

    /// <summary>Records the index of a snapshot that the query has pinned.</summary>
    /// <remarks>A snapshot's index can be the lower one, because entries that change nothing need no commit.</remarks>
    internal void RecordSnapshot(LogIndex index) => Applied = IgnoresSnapshot ? Applied : LogIndex.Max(Applied, index);

    /// <summary>Records the index of an open transaction's snapshot, which may be older than the query.</summary>
    internal void RecordOpenSnapshot(LogIndex index) => Applied = index;
}
