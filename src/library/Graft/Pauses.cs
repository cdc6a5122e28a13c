namespace Graft;

/// <summary>Delays for loops that check their cancellation token themselves.</summary>
internal static class Pauses
{
    /// <summary>Waits until the time has elapsed or the token is canceled. Does not throw in either case.</summary>
    internal static async Task PauseAsync(this TimeProvider time, TimeSpan pause, CancellationToken cancellationToken)
    {
        try
        {
            await Task.Delay(pause, time, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // The caller checks the token.
        }
    }
}
