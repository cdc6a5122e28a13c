namespace Graft.Run.Files;

/// <summary>The supervisor's part in capturing the directories at one instant. Calls must not overlap.</summary>
/// <remarks>Once the application has exited, all methods complete at once.</remarks>
internal interface IApplicationControl
{
    /// <summary>
    /// Waits until every intercepted call that had begun has queued its events, and all earlier hints have been added.
    /// </summary>
    ValueTask SettleAsync(CancellationToken cancellation);

    /// <summary>Settles, and holds further changes to files until <see cref="Resume"/>.</summary>
    /// <remarks>A second call during a pause also stops the processes whose writes aren't intercepted.</remarks>
    ValueTask PauseAsync(CancellationToken cancellation);

    void Resume();

    /// <summary>
    /// Returns the byte ranges of a file that may have changed since the previous call for its inode, or since the run
    /// began. Appended bytes may be omitted. A write that is in progress is also reported by the next call.
    /// </summary>
    ValueTask<WrittenRanges> TakeWrittenAsync(ILocalFile file, CancellationToken cancellation);
}

/// <summary>The parts of a file that may have changed.</summary>
/// <param name="Ranges">The byte ranges, or null if they are unknown.</param>
/// <param name="Cause">If the ranges may exceed what was written, the reason and the remedy, for the operator.</param>
internal readonly record struct WrittenRanges(IReadOnlyList<(long From, long To)>? Ranges, string? Cause);
