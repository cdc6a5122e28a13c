namespace Graft.Run.Supervisor;

/// <summary>Tells the node when processes that can't be inspected are deleting or renaming files.</summary>
/// <remarks>
/// The paths of such calls are unknown, so the node attributes inotify events to them by time. A call therefore waits
/// until the node has read the earlier events. If a directory awaits a scan, the call might have no event, so it also
/// waits for one round. The call isn't announced meanwhile, because outside deletions would coincide with it.
/// </remarks>
/// <param name="running">The calls that may not have ended.</param>
/// <param name="node">The connection to the node.</param>
internal sealed class HiddenRemovals(RunningCalls running, NodeSocket node)
{
    // The announced calls that wait for a decision, and the calls that wait for a round, by the barrier's number.
    private readonly Dictionary<ulong, Waiting> _waiting = [];
    private readonly Dictionary<ulong, Waiting> _postponed = [];

    // The IDs of the calls that may continue, if their kind is still announced when they are handled again.
    private readonly Dictionary<ulong, RemovalCalls> _released = [];
    private RemovalCalls _announced;

    /// <summary>Whether the node must still be told that some calls have ended.</summary>
    internal bool IsAnnounced => _announced != RemovalCalls.None;

    /// <summary>Returns whether a new call has arrived while an earlier one of its thread awaits a decision.</summary>
    internal bool WasInterrupted(Notification call) =>
        !_released.ContainsKey(call.Id)
        && _waiting.Values.Concat(_postponed.Values).Any(each => each.Call.Process == call.Process);

    /// <summary>Returns true if the current call must wait for <see cref="TryRelease"/>.</summary>
    internal bool TryHold(in Notification call, RemovalCalls kind)
    {
        if (_released.Remove(call.Id))
        {
            running.BeginHidden(kind);
            return false;
        }

        Hold(new Waiting(call, kind, WasPostponed: false));
        return true;
    }

    /// <summary>Returns true if a decision concerns a call that must wait for another decision.</summary>
    internal bool TryPostpone(ulong number, bool isAccepted)
    {
        if (_postponed.Remove(number, out Waiting waiting))
        {
            Hold(waiting);
            return true;
        }

        // A call waits for only one round, even a failed one, because its deletion may be what lets rounds succeed.
        if (isAccepted || !_waiting.TryGetValue(number, out waiting) || waiting.WasPostponed)
        {
            return false;
        }

        _waiting.Remove(number);
        Poll();
        _postponed[node.SendBarrier(BarrierKind.Writers)] = waiting with { WasPostponed = true };
        return true;
    }

    /// <summary>Returns the call that was waiting for a decision, if any. It must be handled again.</summary>
    internal bool TryRelease(ulong number, out Notification call)
    {
        bool isFound = _waiting.Remove(number, out Waiting waiting);
        call = waiting.Call;
        if (isFound)
        {
            _released[call.Id] = waiting.Kind;
        }

        return isFound;
    }

    /// <summary>Tells the node about the calls that have ended.</summary>
    internal void Poll()
    {
        if (IsAnnounced)
        {
            Announce(_waiting.Values.Aggregate(running.PollHidden(), static (kinds, each) => kinds | each.Kind));
        }
    }

    private void Hold(in Waiting waiting)
    {
        Announce(_announced | waiting.Kind);
        _waiting[node.SendBarrier(BarrierKind.Hints)] = waiting;
    }

    private void Announce(RemovalCalls kinds)
    {
        if (kinds != _announced)
        {
            _announced = kinds;
            node.SendHint(HintKind.RemovingHidden, (int)kinds, []);
            foreach ((ulong id, RemovalCalls kind) in _released)
            {
                if ((kinds & kind) == 0)
                {
                    _released.Remove(id);
                }
            }
        }
    }

    private readonly record struct Waiting(Notification Call, RemovalCalls Kind, bool WasPostponed);
}
