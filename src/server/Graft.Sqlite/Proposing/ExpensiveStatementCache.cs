using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Remembers which SQL texts took many steps when they last ran on this node. The cache never affects an entry's
/// result. Thread-safe.
/// </summary>
internal sealed class ExpensiveStatementCache
{
    /// <summary>A write with this many steps delays other writes by 100 ms or more.</summary>
    internal const long StepsMin = 1_000_000;

    private const int TextsMax = 1024;

    private readonly Lock _gate = new();
    private readonly HashSet<uint> _texts = [];
    private volatile bool _isEmpty = true;

    internal bool IsEmpty => _isEmpty;

    /// <summary>Records the cost of a request's statements.</summary>
    /// <param name="body">The command body, without the command kind.</param>
    /// <param name="steps">The number of steps they took.</param>
    internal void Record(ReadOnlyMemory<byte> body, long steps)
    {
        if (steps < StepsMin && _isEmpty)
        {
            return;
        }

        uint text = SumOf(body);
        lock (_gate)
        {
            if (steps < StepsMin)
            {
                _texts.Remove(text);
            }
            else
            {
                if (_texts.Count >= TextsMax)
                {
                    _texts.Clear();
                }

                _texts.Add(text);
            }

            _isEmpty = _texts.Count == 0;
        }
    }

    /// <summary>Whether the same SQL texts were expensive before, regardless of their parameters.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal bool Has(ReadOnlyMemory<byte> body)
    {
        uint text = SumOf(body);
        lock (_gate)
        {
            return _texts.Contains(text);
        }
    }

    private static uint SumOf(ReadOnlyMemory<byte> body)
    {
        SqlCommandCodec.ReadHead(body, out SqlItemReader items);
        uint sum = 0;
        while (items.ReadItem())
        {
            sum = unchecked((sum * 31) + Crc32C.Of(items.Sql.Span));
        }

        return sum;
    }
}
