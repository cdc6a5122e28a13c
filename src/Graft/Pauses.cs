namespace Graft;

/// <summary>Pauses of loops that look at their token themselves.</summary>
internal static class Pauses
{
    /// <summary>Waits until the time is over or the token is cancelled, and throws in neither case.</summary>
    internal static async Task PauseAsync(this TimeProvider time, TimeSpan pause, CancellationToken ended)
    {
        try
        {
            await Task.Delay(pause, time, ended);
        }
        catch (OperationCanceledException)
        {
            // Whoever waited looks at the token.
        }
    }
}
