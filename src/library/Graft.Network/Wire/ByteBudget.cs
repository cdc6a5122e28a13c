namespace Graft.Network;

/// <summary>
/// Limits the count and total size of items held at once, such as in-flight requests or partially received frames.
/// </summary>
internal sealed class ByteBudget(int countMax, long bytesMax)
{
    private readonly Lock _gate = new();
    private int _count;
    private long _bytes;

    internal bool TryEnter(int bytes)
    {
        lock (_gate)
        {
            // When the budget is empty, admit an item of any size. Otherwise an oversized item could never be served.
            if (_count >= countMax || (_count > 0 && _bytes + bytes > bytesMax))
            {
                return false;
            }

            (_count, _bytes) = (_count + 1, _bytes + bytes);
            return true;
        }
    }

    internal void Leave(int bytes)
    {
        lock (_gate)
        {
            (_count, _bytes) = (_count - 1, _bytes - bytes);
        }
    }
}
