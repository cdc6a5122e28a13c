using System.Collections.Concurrent;

namespace Graft;

/// <summary>
/// A pool of buffers for reading old entries, shared by all groups of a node. The buffers are large, and few groups
/// read at the same time.
/// </summary>
internal sealed class EntryLoads
{
    private const int Kept = 8;

    private readonly ConcurrentQueue<EntryLoad> _free = new();

    internal EntryLoad Rent() => _free.TryDequeue(out EntryLoad? used) ? used : new EntryLoad();

    internal void Return(EntryLoad load)
    {
        if (_free.Count < Kept)
        {
            _free.Enqueue(load);
        }
    }
}
