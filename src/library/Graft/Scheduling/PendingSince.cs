using Graft.Consensus;

namespace Graft;

/// <summary>Lets any thread see for how long some work has been pending, even if the work's thread is stuck.</summary>
internal sealed class PendingSince
{
    private long _ticks = Instant.Never.Ticks;

    /// <summary>Records when the work began. <see cref="Instant.Never"/> means that nothing is pending.</summary>
    internal void Set(Instant since) => Volatile.Write(ref _ticks, since.Ticks);

    internal void Clear() => Set(Instant.Never);

    /// <summary>Returns the age of the pending work, or zero if there is none.</summary>
    internal TimeSpan AgeAt(Instant now) => new(now.Ticks - Math.Min(now.Ticks, Volatile.Read(ref _ticks)));
}
