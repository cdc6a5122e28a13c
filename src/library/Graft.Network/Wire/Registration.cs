namespace Graft.Network;

/// <summary>Tracks whether an awaiter has registered its continuation.</summary>
/// <remarks>
/// If an operation completes before the continuation is registered, .NET queues the continuation to the thread pool,
/// which the application may have starved. The window is only a few instructions, so the completing thread spins. The
/// spin is bounded, because the operation may never be awaited.
/// </remarks>
internal struct Registration
{
    private const int SpinsMax = 2000;

    private bool _isMade;

    internal void Reset() => Volatile.Write(ref _isMade, false);

    internal void Make() => Volatile.Write(ref _isMade, true);

    internal readonly void Await()
    {
        var spin = default(SpinWait);
        while (!Volatile.Read(in _isMade) && spin.Count < SpinsMax)
        {
            spin.SpinOnce(sleep1Threshold: -1);
        }
    }
}
