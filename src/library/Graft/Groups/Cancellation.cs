namespace Graft;

/// <summary>
/// A work item that cancels a token on a separate thread, because the token's callbacks are application code.
/// </summary>
/// <remarks>
/// The source is not disposed, because it has no timer or wait handle and another thread may be reading the token.
/// </remarks>
internal sealed class Cancellation(CancellationTokenSource source, NodeEvents? events) : IThreadPoolWorkItem
{
    public void Execute()
    {
        try
        {
            source.Cancel();
        }
        catch (AggregateException thrown)
        {
            // An application callback threw. Unhandled on a thread pool thread, that would terminate the process.
            events?.CallbackThrew(thrown);
        }
    }
}
