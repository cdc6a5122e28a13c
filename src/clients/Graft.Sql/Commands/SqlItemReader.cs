namespace Graft.Sqlite;

/// <summary>
/// Iterates over the items of a command or query without allocating. An item is a SQL text and its parameters. Texts
/// and values are returned as slices of the input.
/// </summary>
/// <remarks>
/// Malformed data may be detected only after earlier items were returned. A caller that executes items while reading
/// must then undo them, or must validate first with <see cref="Validate"/>.
/// </remarks>
internal ref struct SqlItemReader
{
    private const string NameLength = "the length of a parameter's name";

    private SqlByteReader _reader;
    private int _itemsLeft;
    private readonly bool _hasRowCounts;
    private int _parametersLeft;

    /// <summary>Creates a reader positioned before the first item.</summary>
    /// <param name="reader">The encoded items.</param>
    /// <param name="hasRowCounts">Whether each item includes an expected row count.</param>
    internal SqlItemReader(SqlByteReader reader, bool hasRowCounts = false)
    {
        _reader = reader;
        _hasRowCounts = hasRowCounts;
        Count = _itemsLeft = _reader.ReadCount("a count of items", 2);
    }

    /// <summary>The total number of items.</summary>
    internal int Count { get; }

    /// <summary>The index of the current item.</summary>
    internal readonly int Item => Count - _itemsLeft - 1;

    /// <summary>
    /// The current item's SQL text, which may be repeated from the previous item. Normally UTF-8, but not validated.
    /// </summary>
    internal ReadOnlyMemory<byte> Sql { get; private set; }

    /// <inheritdoc cref="SqlStatement.ExpectedRowCount"/>
    internal long? ExpectedRowCount { get; private set; }

    /// <summary>The number of parameters of the current item.</summary>
    internal int ParameterCount { get; private set; }

    /// <summary>Advances to the next item, skipping any unread parameters.</summary>
    /// <returns>False after the last item.</returns>
    /// <exception cref="SqlFormatException">The data is malformed or has trailing bytes.</exception>
    internal bool ReadItem()
    {
        for (; _parametersLeft > 0; _parametersLeft--)
        {
            _reader.SkipBlob(NameLength);
            _reader.SkipParameterValue();
        }

        if (_itemsLeft == 0)
        {
            _reader.ExpectEnd();
            return false;
        }

        _itemsLeft--;
        ReadOnlyMemory<byte> sql = _reader.ReadBlob("the length of a text of SQL");
        Sql = sql.IsEmpty ? Sql : sql;
        if (_hasRowCounts)
        {
            long number = _reader.ReadNumber("how many rows an item expects", 0, long.MaxValue);
            ExpectedRowCount = number == 0 ? null : number - 1;
        }

        ParameterCount = _parametersLeft = _reader.ReadCount("a count of parameters", 2);
        return true;
    }

    /// <summary>Reads the current item's next parameter.</summary>
    /// <param name="name">The name without the prefix character, or empty for a positional parameter.</param>
    /// <param name="value">The parameter's value.</param>
    /// <returns>False after the last parameter.</returns>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal bool ReadParameter(out ReadOnlyMemory<byte> name, out SqlValue value)
    {
        if (_parametersLeft == 0)
        {
            (name, value) = (default, default);
            return false;
        }

        _parametersLeft--;
        name = _reader.ReadBlob(NameLength);
        value = _reader.ReadValue(isParameter: true);
        return true;
    }

    /// <summary>Validates all remaining items without advancing this reader.</summary>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal readonly void Validate()
    {
        SqlItemReader copy = this;
        while (copy.ReadItem()) { }
    }
}
