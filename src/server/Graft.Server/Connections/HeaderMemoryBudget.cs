namespace Graft.Server;

/// <summary>
/// The memory budget, shared by all connections, for large headers of requests that aren't authenticated yet.
/// </summary>
/// <remarks>
/// A legitimate client sends all headers at once and is authenticated immediately. So when the budget is exhausted, the
/// connection whose headers began first is presumed to hold memory on purpose and is closed. That memory is freed only
/// after the connection has finished closing. While many connections are still closing, the connection that requests
/// more memory is closed instead.
/// </remarks>
/// <param name="max">The budget, in bytes.</param>
internal sealed class HeaderMemoryBudget(long max)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<Head> _heads = [];
    private readonly long _endingMax = max / 2;
    private long _free = max;
    private long _ending;

    /// <summary>Sets the number of bytes that a connection's headers currently use.</summary>
    internal void Hold(Head head, long bytes)
    {
        if (bytes == 0 && head.Bytes == 0)
        {
            // The common case. The entry isn't in the list, so no lock is needed.
            return;
        }

        List<Head> evicted = [];
        lock (_gate)
        {
            if (head.IsOver && bytes == 0)
            {
                _ending -= head.Bytes;
                head.Bytes = 0;
            }

            if (head.IsOver || head.Bytes == bytes)
            {
                return;
            }

            _free += head.Bytes - bytes;
            head.Bytes = bytes;
            if (bytes == 0)
            {
                _heads.Remove(head.Place);
            }
            else if (head.Place.List is null)
            {
                _heads.AddLast(head.Place);
            }

            while (_free < 0 && _heads.First is { Value: { } oldest })
            {
                Head last = _ending < _endingMax || head.IsOver ? oldest : head;
                _heads.Remove(last.Place);
                _free += last.Bytes;
                _ending += last.Bytes;
                last.IsOver = true;
                evicted.Add(last);
            }
        }

        evicted.ForEach(static head => head.End());
    }

    /// <summary>One connection's share of the budget.</summary>
    internal sealed class Head
    {
        private readonly Action _end;

        /// <param name="end">Closes the connection.</param>
        internal Head(Action end) => (_end, Place) = (end, new LinkedListNode<Head>(this));

        internal LinkedListNode<Head> Place { get; }

        internal long Bytes { get; set; }

        internal bool IsOver { get; set; }

        internal void End() => _end();
    }
}
