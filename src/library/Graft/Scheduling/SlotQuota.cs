namespace Graft;

/// <summary>Limits one group to a part of the node's slots, for work that a client can prolong. Thread-safe.</summary>
/// <param name="node">The node's slots.</param>
/// <param name="max">The number of slots that the group may hold or wait for. Further work waits here.</param>
/// <param name="time">The clock.</param>
internal sealed class SlotQuota(WorkSlots node, int max, TimeProvider time)
{
    private readonly WorkSlots _own = new(max, max, time);

    /// <inheritdoc cref="WorkSlots.EnterAsync"/>
    internal async ValueTask<IDisposable> EnterAsync(CancellationToken cancellation)
    {
        IDisposable own = await _own.EnterAsync(cancellation);
        try
        {
            return new Slot(own, await node.EnterAsync(cancellation));
        }
        catch
        {
            own.Dispose();
            throw;
        }
    }

    private sealed class Slot(IDisposable own, IDisposable shared) : IDisposable
    {
        public void Dispose()
        {
            shared.Dispose();
            own.Dispose();
        }
    }
}
