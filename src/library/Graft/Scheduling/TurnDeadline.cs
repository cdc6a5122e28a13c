using Graft.Consensus;

namespace Graft;

/// <summary>
/// A deadline that an actor recomputes in every turn, so that each value supersedes the previous one.
/// </summary>
internal struct TurnDeadline
{
    private long _current;

    /// <inheritdoc cref="IDeadline.QueuedFor"/>
    internal Instant QueuedFor { get; set; }

    /// <summary>The deadline computed by the last turn. Read by the queue from another thread.</summary>
    internal Instant Current
    {
        readonly get => new(Volatile.Read(in _current));
        set => Volatile.Write(ref _current, value.Ticks);
    }
}
