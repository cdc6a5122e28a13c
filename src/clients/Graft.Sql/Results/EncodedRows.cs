namespace Graft.Sqlite;

/// <summary>
/// Result rows kept in encoded form and decoded one block at a time. Decoded values can use up to thirty times as much
/// memory.
/// </summary>
/// <remarks>Thread-safe. Sequential access decodes each block only once.</remarks>
internal sealed class EncodedRows
{
    /// <summary>The number of values decoded at once. Results no larger than this are decoded up front.</summary>
    internal const int BlockValues = 4096;

    private readonly ReadOnlyMemory<byte> _bytes;
    private readonly int _columns;
    private readonly int _rowsOfBlock;

    // The byte offset of each block.
    private readonly List<int> _blocks = [];
    private volatile Block? _last;

    /// <summary>Indexes the rows, which also validates them.</summary>
    /// <param name="reader">Positioned before the first value on entry, and after the last on return.</param>
    /// <param name="columns">The number of columns.</param>
    /// <param name="rows">The number of rows.</param>
    /// <exception cref="SqlFormatException">The rows are malformed.</exception>
    internal EncodedRows(ref SqlByteReader reader, int columns, int rows)
    {
        (_columns, Count, _rowsOfBlock) = (columns, rows, Math.Max(1, BlockValues / columns));
        _bytes = reader.Rest;
        for (int row = 0; row < rows; row++)
        {
            if (row % _rowsOfBlock == 0)
            {
                _blocks.Add(_bytes.Length - reader.Remaining);
            }

            for (int column = 0; column < columns; column++)
            {
                reader.ReadValue(isParameter: false);
            }
        }
    }

    /// <summary>The number of rows.</summary>
    internal int Count { get; }

    internal ReadOnlySpan<SqlValue> this[int row]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfNegative(row);
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(row, Count);
            int number = row / _rowsOfBlock;
            Block? block = _last;
            if (block?.Number != number)
            {
                _last = block = new Block(number, Read(number));
            }

            return block.Values.AsSpan((row - (number * _rowsOfBlock)) * _columns, _columns);
        }
    }

    private SqlValue[] Read(int block)
    {
        var reader = new SqlByteReader(_bytes[_blocks[block]..]);
        var values = new SqlValue[Math.Min(_rowsOfBlock, Count - (block * _rowsOfBlock)) * _columns];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = reader.ReadValue(isParameter: false);
        }

        return values;
    }

    private sealed record Block(int Number, SqlValue[] Values);
}
