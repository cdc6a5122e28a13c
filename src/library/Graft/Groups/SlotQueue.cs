namespace Graft;

/// <summary>Starts a group's jobs in order, each once it has a slot. Used in the group's turns.</summary>
internal sealed class SlotQueue : IDisposable
{
    private readonly Queue<Action> _waiting = new();
    private readonly WorkSlots.Share? _share;

    /// <param name="slots">The node's slots; null to start every job at once.</param>
    /// <param name="inbox">The group's inbox.</param>
    internal SlotQueue(WorkSlots? slots, GroupInbox inbox) =>
        _share = slots is null ? null : new(slots, () => inbox.Post(_ => StartWaiting()));

    public void Dispose()
    {
        _waiting.Clear();
        _share?.Dispose();
    }

    internal void Add(Action start)
    {
        _waiting.Enqueue(start);
        StartWaiting();
    }

    /// <summary>Returns the slots of jobs that have ended.</summary>
    internal void Release(int count = 1) => _share?.Release(count);

    private void StartWaiting()
    {
        while (_waiting.Count > 0 && _share?.TryTake() != false)
        {
            _waiting.Dequeue()();
        }
    }
}
