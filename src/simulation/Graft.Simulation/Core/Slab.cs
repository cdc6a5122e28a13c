namespace Graft.Simulation.Core;

/// <summary>
/// Stores messages in transit. Events refer to them by number, which keeps the event queue small and allocation-free.
/// </summary>
internal sealed class Slab
{
    private Envelope[] _envelopes = new Envelope[64];
    private readonly Stack<int> _free = new();
    private int _used;

    internal ulong Put(in Envelope envelope)
    {
        if (!_free.TryPop(out int slot))
        {
            slot = _used++;
            if (slot == _envelopes.Length)
            {
                Array.Resize(ref _envelopes, slot * 2);
            }
        }

        _envelopes[slot] = envelope;
        return (ulong)slot;
    }

    internal Envelope Take(ulong slot)
    {
        Envelope envelope = _envelopes[(int)slot];
        _free.Push((int)slot);
        return envelope;
    }
}
