namespace Graft.Sqlite;

/// <summary>A temporary table with its rows, or a temporary index, view or trigger.</summary>
internal sealed record TemporaryObject
{
    /// <summary>The start of the name of an index that marks a table whose rows were discarded.</summary>
    internal const string DiscardMarker = "graft_discarded_";

    // The tag of a non-negative integer in variable-length form. The other tags are those of SqlValueKind.
    private const byte ShortInteger = 0x80;

    private readonly int _nameStart;

    /// <param name="sql">
    /// The definition as SQLite stores it, without <c>TEMP</c> and without a schema name
    /// (https://sqlite.org/schematab.html).
    /// </param>
    /// <exception cref="SqlFormatException">The text isn't such a definition.</exception>
    internal TemporaryObject(ReadOnlyMemory<byte> sql)
    {
        ReadOnlySpan<byte> text = sql.Span;
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(text);
        int name = tokens.Is(text, 1, "UNIQUE"u8) ? 3 : 2;

        // The parenthesis rules out IF NOT EXISTS and AS SELECT, so the rows go into a new table without triggers.
        TemporaryKind? kind =
            tokens.Is(text, name - 1, "INDEX"u8) ? TemporaryKind.Index
            : tokens.Is(text, 1, "TABLE"u8) && tokens.Is(text, 3, "("u8) ? TemporaryKind.Table
            : tokens.Is(text, 1, "VIEW"u8) ? TemporaryKind.View
            : tokens.Is(text, 1, "TRIGGER"u8) ? TemporaryKind.Trigger
            : null;
        if (kind is null || !text.StartsWith("CREATE "u8) || tokens.Count <= name + 1 || text.Contains((byte)0))
        {
            throw new SqlFormatException("Expected the definition of a temporary object, found other text.");
        }

        (Sql, Kind, _nameStart) = (sql, kind.Value, tokens[name].Start);
        Name = NameText.Of(SqlTokenReader.NameOf(text.Slice(_nameStart, tokens[name].Length)));
    }

    internal ReadOnlyMemory<byte> Sql { get; }

    internal TemporaryKind Kind { get; }

    internal string Name { get; }

    /// <summary>The columns that <see cref="Rows"/> has values for, including the rowid.</summary>
    internal IReadOnlyList<string> Columns { get; init; } = [];

    /// <summary>The values of all rows, as written by <see cref="WriteValue"/>.</summary>
    internal ReadOnlyMemory<byte> Rows { get; init; }

    /// <summary>Whether this is the table that SQLite creates for <c>AUTOINCREMENT</c>.</summary>
    internal bool IsSequence => Kind == TemporaryKind.Table && Name == "sqlite_sequence";

    internal bool IsDiscardMarker =>
        Kind == TemporaryKind.Index && Name.StartsWith(DiscardMarker, StringComparison.Ordinal);

    internal static void WriteValue(SqlByteWriter rows, SqlValue value)
    {
        if (value is { Kind: SqlValueKind.Integer, Integer: >= 0 })
        {
            rows.Write(ShortInteger);
            rows.WriteNumber(value.Integer);
        }
        else
        {
            rows.WriteValue(value);
        }
    }

    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static TemporaryObject Read(ref SqlByteReader reader)
    {
        var defined = new TemporaryObject(reader.ReadBlob("the length of a definition"));
        string[] columns = new string[reader.ReadCount("a count of columns", 1)];
        for (int i = 0; i < columns.Length; i++)
        {
            columns[i] = NameText.Of(reader.ReadBlob("the length of a column's name").Span);
        }

        ReadOnlyMemory<byte> rows = reader.ReadBlob("the length of a table's rows");
        if (!rows.IsEmpty && (columns.Length == 0 || defined.Kind != TemporaryKind.Table))
        {
            throw new SqlFormatException("Expected rows only in a temporary table with columns.");
        }

        var row = new SqlValue[columns.Length];
        for (ReadOnlyMemory<byte> rest = rows; !rest.IsEmpty; )
        {
            rest = ReadRow(rest, row);
        }

        return defined with
        {
            Columns = columns,
            Rows = rows,
        };
    }

    /// <summary>Reads the first row's values, and returns the remaining rows.</summary>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static ReadOnlyMemory<byte> ReadRow(ReadOnlyMemory<byte> rows, Span<SqlValue> values)
    {
        var reader = new SqlByteReader(rows);
        for (int i = 0; i < values.Length; i++)
        {
            if (reader.Rest.Span is [ShortInteger, ..])
            {
                reader.ReadByte("the tag of a value");
                values[i] = SqlValue.FromInteger(reader.ReadNumber("an integer", 0, long.MaxValue));
            }
            else
            {
                values[i] = reader.ReadValue(isParameter: false);
            }
        }

        return reader.Rest;
    }

    /// <summary>Returns SQL whose first statement can create this object only in the temporary schema.</summary>
    internal byte[] CreateSql() =>
        Kind == TemporaryKind.Index
            ? [.. Sql.Span[.._nameStart], .. " temp."u8, .. Sql.Span[_nameStart..]]
            : [.. "CREATE TEMP"u8, .. Sql.Span["CREATE".Length..]];

    internal void Write(SqlByteWriter writer)
    {
        writer.WriteBlob(Sql.Span);
        writer.WriteNumber(Columns.Count);
        foreach (string column in Columns)
        {
            writer.WriteBlob(NameText.Bytes(column));
        }

        writer.WriteBlob(Rows.Span);
    }
}
