namespace Graft.Run;

/// <summary>Limits the bytes of a response that one connection buffers, within a budget for the process.</summary>
/// <remarks>Only <see cref="Dispose"/> may be called concurrently with other members.</remarks>
internal sealed class ReadAheadWindow : IDisposable
{
    internal const int BytesMax = 32 << 20;

    // The first step is free, so that every connection makes progress.
    private const int StepBytes = 256 << 10;
    private const int SharedBytes = 64 << 20;

    private static readonly SemaphoreSlim SharedSteps = new(SharedBytes / StepBytes);

    private readonly Lock _gate = new();
    private int _reservedSteps;
    private bool _isDisposed;

    internal int Bytes { get; private set; } = StepBytes;

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            ReturnAbove(0);
        }
    }

    internal bool TryGrow()
    {
        lock (_gate)
        {
            // A connection takes no more than it leaves, because its client may stop reading.
            if (
                _isDisposed
                || _reservedSteps >= SharedSteps.CurrentCount
                || (_reservedSteps + 1) * StepBytes >= BytesMax
                || !SharedSteps.Wait(0)
            )
            {
                return false;
            }

            Bytes = (++_reservedSteps + 1) * StepBytes;
            return true;
        }
    }

    internal void Shrink() => Bytes = Math.Max(StepBytes, Bytes / 2);

    /// <summary>Returns the part of the budget that neither the window nor the buffered bytes need.</summary>
    internal void ReturnUnused(int bufferedBytes, bool isIdle)
    {
        lock (_gate)
        {
            Bytes = isIdle ? StepBytes : Bytes;
            ReturnAbove((Math.Max(Bytes, bufferedBytes) - 1) / StepBytes);
        }
    }

    private void ReturnAbove(int steps)
    {
        if (_reservedSteps > steps)
        {
            SharedSteps.Release(_reservedSteps - steps);
            _reservedSteps = steps;
        }
    }
}
