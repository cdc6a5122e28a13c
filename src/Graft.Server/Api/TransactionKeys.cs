namespace Graft.Server;

/// <summary>
/// Remembers the idempotency keys of recent requests that run statements in an open transaction and then commit it.
/// A retry can arrive before the commit has put the key into the log. Thread-safe.
/// </summary>
internal sealed class TransactionKeys
{
    private const int KeysMax = 65_536;

    private readonly Lock _gate = new();
    private readonly HashSet<(ulong Transaction, ulong Session, ulong Sequence)> _keys = [];
    private readonly Queue<(ulong Transaction, ulong Session, ulong Sequence)> _oldest = new();

    /// <summary>Records a key. Returns false if the transaction has already received a request with that key.</summary>
    internal bool TryAdd(ulong transaction, in WriteOptions key)
    {
        lock (_gate)
        {
            if (!_keys.Add((transaction, key.Session, key.Sequence)))
            {
                return false;
            }

            _oldest.Enqueue((transaction, key.Session, key.Sequence));
            if (_oldest.Count > KeysMax)
            {
                _keys.Remove(_oldest.Dequeue());
            }

            return true;
        }
    }
}
