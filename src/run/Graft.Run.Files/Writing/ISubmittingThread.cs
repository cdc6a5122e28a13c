namespace Graft.Run.Files;

/// <summary>
/// A <see cref="SynchronizationContext"/> whose thread can do the work of a write itself, instead of waking others.
/// </summary>
internal interface ISubmittingThread
{
    /// <summary>Starts a write, and does the work that it triggers before returning.</summary>
    ValueTask<WriteResult> SubmitAsync(Func<ValueTask<WriteResult>> write);
}
