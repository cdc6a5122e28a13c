namespace Graft.Run.Supervisor;

/// <summary>Holds each sync until its barrier is decided. The node serves concurrent barriers with one round.</summary>
/// <param name="sendBarrier">Requests a barrier, and returns the number of its decision.</param>
/// <param name="respond">Lets the call with this ID continue if the second argument is true, or else fails it.</param>
/// <param name="time">The clock.</param>
internal sealed class HeldSyncs(Func<ulong> sendBarrier, Action<ulong, bool> respond, TimeProvider time)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ulong, Notification> _waiting = [];
    private readonly Queue<(Notification Call, long RefusedAt)> _refused = [];

    internal IEnumerable<Notification> Calls => _waiting.Values.Concat(_refused.Select(static each => each.Call));

    internal bool HasCallOf(int thread) => Calls.Any(call => call.Process == thread);

    internal void Hold(in Notification call) => Hold(call, sendBarrier());

    /// <summary>Holds a sync whose barrier has just been requested.</summary>
    internal void Hold(in Notification call, ulong barrier)
    {
        _waiting[barrier] = call;
        if (Planted.SyncReturnsEarly)
        {
            respond(call.Id, true);
        }
    }

    /// <summary>Handles a decision. Returns false if it isn't for a sync.</summary>
    internal bool Decide(ulong number, bool isReplicated)
    {
        if (!_waiting.Remove(number, out Notification call))
        {
            return false;
        }

        // sync(2) has no way to report a failure, so it must not return.
        if (!isReplicated && (SystemCall)call.Number == SystemCall.FlushAll)
        {
            _refused.Enqueue((call, time.GetTimestamp()));
        }
        else
        {
            respond(call.Id, isReplicated);
        }

        return true;
    }

    /// <summary>Requests new barriers for the calls that can't fail.</summary>
    /// <param name="isHeld">Returns whether the call with this ID is still suspended.</param>
    internal void Poll(Predicate<ulong> isHeld)
    {
        while (_refused.Count > 0 && time.GetElapsedTime(_refused.Peek().RefusedAt) >= RetryPause)
        {
            Notification call = _refused.Dequeue().Call;
            if (isHeld(call.Id))
            {
                Hold(call);
            }
        }
    }
}
