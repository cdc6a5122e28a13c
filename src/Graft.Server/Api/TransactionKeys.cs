namespace Graft.Server;

/// <summary>
/// Remembers the idempotency keys of recent writes inside open transactions. Such a request has no log entry, and its
/// transaction doesn't outlive the process. Thread-safe.
/// </summary>
internal sealed class TransactionKeys
{
    private const int KeysMax = 65_536;

    private readonly Lock _gate = new();
    private readonly HashSet<(ulong Transaction, ulong Session, ulong Sequence)> _keys = [];
    private readonly Queue<(ulong Transaction, ulong Session, ulong Sequence)> _oldest = new();

    // The keys that no commit has carried, each with the last transaction that received it.
    private readonly Dictionary<(ulong Session, ulong Sequence), ulong> _unlogged = [];

    /// <summary>Returns whether a request with this key may have taken effect although the log lacks the key.</summary>
    internal bool IsUnlogged(WriteId write)
    {
        lock (_gate)
        {
            return _unlogged.ContainsKey((write.Session, write.Sequence));
        }
    }

    /// <summary>Records that a commit carries the key, so that the log decides its outcome.</summary>
    internal void MarkCommit(in WriteOptions key)
    {
        lock (_gate)
        {
            _unlogged.Remove((key.Session, key.Sequence));
        }
    }

    /// <summary>Records a key of a libSQL stream, whose single-use baton already refuses a repetition.</summary>
    internal void AddForStream(in WriteOptions key) => _ = TryAdd(transaction: 0, key);

    /// <summary>Records a key. Returns false if the transaction has already received a request with that key.</summary>
    internal bool TryAdd(ulong transaction, in WriteOptions key)
    {
        lock (_gate)
        {
            if (!_keys.Add((transaction, key.Session, key.Sequence)))
            {
                return false;
            }

            _unlogged[(key.Session, key.Sequence)] = transaction;
            _oldest.Enqueue((transaction, key.Session, key.Sequence));
            if (_oldest.Count > KeysMax)
            {
                (ulong owner, ulong session, ulong sequence) = _oldest.Dequeue();
                _keys.Remove((owner, session, sequence));
                if (_unlogged.GetValueOrDefault((session, sequence)) == owner)
                {
                    _unlogged.Remove((session, sequence));
                }
            }

            return true;
        }
    }
}
