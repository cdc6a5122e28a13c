using Graft.Consensus;

namespace Graft;

/// <summary>Specifies where a <see cref="LogReplay"/> stops and which entries are skipped.</summary>
internal sealed record ReplayOptions
{
    /// <summary>The last entry to apply.</summary>
    internal LogIndex Through { get; init; } = new(ulong.MaxValue);

    /// <summary>
    /// The replay stops before the first command that a leader accepted after this time, by the leader's clock
    /// (<see cref="EntryText.TimeOf"/>).
    /// </summary>
    internal DateTimeOffset Until { get; init; } = DateTimeOffset.MaxValue;

    /// <summary>
    /// The entries that the log marks as skipped. A skip command comes after the skipped entry, possibly past the stop
    /// point, so search the whole log with <see cref="LogReplay.SkippedBy"/>.
    /// </summary>
    internal IReadOnlyCollection<LogIndex> Skipped { get; init; } = [];

    /// <summary>Receives each entry that was void, or whose effects were dropped.</summary>
    internal Action<LogIndex>? OnIneffective { get; init; }
}
