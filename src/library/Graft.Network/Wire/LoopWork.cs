namespace Graft.Network;

/// <summary>
/// The kind of work that a loop does between waits on an <see cref="AsyncSignal"/>, which determines where the loop may
/// run.
/// </summary>
internal enum LoopWork
{
    /// <summary>Arbitrary work. Runs on the thread pool or in the loop's context.</summary>
    Any,

    /// <summary>
    /// Short work that never blocks, and that a gathering thread may run inline (see <see cref="InlineWork"/>).
    /// </summary>
    Short,

    /// <summary>Work that may run inline but can take a long time (see <see cref="ILongWork"/>).</summary>
    Long,
}
