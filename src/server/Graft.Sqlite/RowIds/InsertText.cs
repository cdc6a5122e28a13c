namespace Graft.Sqlite;

/// <summary>
/// Rewrites <c>INSERT INTO t(a) VALUES (1)</c> as <c>INSERT INTO t(a, id) VALUES (1, graft_id('t'))</c>, so that a
/// transaction can give the row the same rowid on replay.
/// </summary>
/// <remarks>
/// Only statements whose meaning is certain are rewritten. For others, SQLite chooses the rowid in both runs, and a
/// different choice on replay is a conflict.
/// </remarks>
internal sealed class InsertText(Func<string, InsertTarget?> find)
{
    private const int ColumnsMax = 1000;

    private readonly SqlTokens _tokens = new(isExact: true);
    private readonly List<(int At, int Length, string Text)> _edits = [];
    private int _rows;
    private bool _hasOwnIds;

    /// <summary>Rewrites an SQL text.</summary>
    /// <param name="sql">Any statements.</param>
    /// <returns>Null if the text is unchanged.</returns>
    internal byte[]? Rewrite(ReadOnlySpan<byte> sql)
    {
        using var written = new SqlByteWriter();
        int copied = 0;
        for (int at = 0; at < sql.Length; at += _tokens.Length)
        {
            ReadOnlySpan<byte> rest = sql[at..];
            _tokens.Read(rest);
            bool isInsert = IsInsert(rest);
            if (!isInsert && _tokens.Count > 0 && !KeepsSchema(rest))
            {
                // This statement may change the schema, so the later ones cannot be rewritten safely.
                break;
            }

            _edits.Clear();
            if (!isInsert || !TryWrite(rest))
            {
                continue;
            }

            foreach ((int start, int length, string text) in _edits)
            {
                sql[copied..(at + start)].CopyTo(written.Take(at + start - copied));
                byte[] bytes = NameText.Bytes(text);
                bytes.CopyTo(written.Take(bytes.Length));
                copied = at + start + length;
            }
        }

        if (copied == 0)
        {
            return null;
        }

        sql[copied..].CopyTo(written.Take(sql.Length - copied));
        return written.Written.ToArray();
    }

    /// <summary>Returns the case-folded names of the tables that an SQL text inserts into.</summary>
    /// <returns>Null if the text has statements other than INSERT, REPLACE, UPDATE and DELETE.</returns>
    internal static List<string>? FindTables(ReadOnlySpan<byte> sql)
    {
        var text = new InsertText(static _ => null);
        SqlTokens tokens = text._tokens;
        List<string> tables = [];
        for (int at = 0; at < sql.Length; at += tokens.Length)
        {
            ReadOnlySpan<byte> rest = sql[at..];
            tokens.Read(rest);
            if (text.IsInsert(rest) && text.ReadTable(rest, out _) is { } table)
            {
                tables.Add(table);
            }
            else if (tokens.Count > 0 && !tokens.Is(rest, 0, "UPDATE"u8) && !tokens.Is(rest, 0, "DELETE"u8))
            {
                return null;
            }
        }

        return tables;
    }

    private bool IsInsert(ReadOnlySpan<byte> sql) => _tokens.Is(sql, 0, "INSERT"u8) || _tokens.Is(sql, 0, "REPLACE"u8);

    private bool KeepsSchema(ReadOnlySpan<byte> sql) =>
        _tokens.Is(sql, 0, "SELECT"u8)
        || _tokens.Is(sql, 0, "UPDATE"u8)
        || _tokens.Is(sql, 0, "DELETE"u8)
        || _tokens.Is(sql, 0, "WITH"u8)
        || _tokens.Is(sql, 0, "VALUES"u8)
        || _tokens.Is(sql, 0, "SAVEPOINT"u8)
        || _tokens.Is(sql, 0, "RELEASE"u8);

    // Returns the case-folded name after INSERT INTO, and the index of the next token. Returns null unless the name
    // refers to the main database.
    private string? ReadTable(ReadOnlySpan<byte> sql, out int next)
    {
        next = 1;
        if (_tokens.Is(sql, 0, "INSERT"u8) && _tokens.Is(sql, 1, "OR"u8))
        {
            next += 2;
        }

        if (!_tokens.Is(sql, next, "INTO"u8) || ReadName(sql, next + 1) is not { } name)
        {
            return null;
        }

        next += 2;
        if (IsPunctuation(sql, next, '.'))
        {
            if (NameText.Fold(name) != "main" || ReadName(sql, next + 1) is not { } inMain)
            {
                return null;
            }

            (name, next) = (inMain, next + 2);
        }

        return NameText.Fold(name);
    }

    private bool TryWrite(ReadOnlySpan<byte> sql)
    {
        if (ReadTable(sql, out int next) is not { } name)
        {
            return false;
        }

        if (_tokens.Is(sql, next, "AS"u8))
        {
            next += 2;
        }

        // Skip statements with COLLATE: whether SQLite looks up a collation, and fails on an unknown one, can depend on
        // the row's other values.
        if (
            find(name) is not { } table
            || table.Columns.Count >= ColumnsMax
            || (table.HasSelfReferencingKey && (table.Replaces || Has(sql, 0, "REPLACE"u8)))
            || Has(sql, next, "COLLATE"u8)
        )
        {
            return false;
        }

        // SQLite computes all rows before inserting the first if there are triggers (RETURNING counts as one), or if
        // the rows are read from the table (sqlite3Insert in insert.c).
        bool isComputedFirst = table.HasTriggers || Has(sql, next, "RETURNING"u8) || Has(sql, next, "SELECT"u8);
        string literal = Literal(table.Name);
        string call = isComputedFirst ? $"graft_id({literal}, 1)" : $"graft_id({literal})";
        string rowId = TableShape.Quoted(table.RowId);
        if (_tokens.Is(sql, next, "DEFAULT"u8))
        {
            return _tokens.Is(sql, next + 1, "VALUES"u8)
                && Ends(sql, next + 2)
                && Replace(next, next + 1, $"({rowId}) VALUES ({call})");
        }

        // The position of the rowid in each row, or -1 to append the rowid after the last value.
        int position = -1;
        int count;
        string firstCall = call;
        if (IsPunctuation(sql, next, '('))
        {
            int end = _tokens[next].Partner;
            if (end < 0 || !TryReadColumns(sql, next, end, table, out position, out count))
            {
                return false;
            }

            if (position < 0)
            {
                _edits.Add((_tokens[end].Start, 0, $", {rowId}"));
            }

            next = end + 1;
        }
        else
        {
            count = table.Columns.Count;
            position = IndexOf(table.Columns, table.RowId);
            if (position < 0)
            {
                int end = _tokens[next - 1].Start + _tokens[next - 1].Length;
                _edits.Add((end, 0, $"({table.ColumnList}, {rowId})"));
                firstCall = $"graft_id({literal}, {(isComputedFirst ? 1 : 0)}, {Literal(table.ColumnList)})";
            }
        }

        return _tokens.Is(sql, next, "VALUES"u8)
            && TryWriteRows(sql, next + 1, position, count, firstCall, call)
            // A row's id cannot be chosen in advance if earlier rows specify their own ids.
            && !(isComputedFirst && _rows > 1 && _hasOwnIds);
    }

    private bool TryReadColumns(
        ReadOnlySpan<byte> sql,
        int open,
        int end,
        InsertTarget table,
        out int position,
        out int count
    )
    {
        (position, count) = (-1, 0);
        var known = new HashSet<string>(table.Columns.Select(NameText.Fold), StringComparer.Ordinal);
        for (int at = open + 1; at < end; at += 2)
        {
            if (ReadName(sql, at) is not { } column || (at + 1 < end && !IsPunctuation(sql, at + 1, ',')))
            {
                return false;
            }

            bool isColumn = known.Contains(NameText.Fold(column));
            bool isRowId =
                column.Equals(table.RowId, StringComparison.OrdinalIgnoreCase)
                || (!isColumn && NameText.Fold(column) is "rowid" or "_rowid_" or "oid");
            if ((!isColumn && !isRowId) || (isRowId && position >= 0))
            {
                return false;
            }

            position = isRowId ? count : position;
            count++;
        }

        return count > 0;
    }

    private static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    private bool TryWriteRows(ReadOnlySpan<byte> sql, int next, int position, int count, string firstCall, string call)
    {
        (_rows, _hasOwnIds) = (0, false);
        while (true)
        {
            if (!IsPunctuation(sql, next, '(') || _tokens[next].Partner is var end && end < 0)
            {
                return false;
            }

            // Split the row into values, which may contain nested parentheses.
            int values = 0;
            int first = next + 1;
            for (int at = next + 1; at <= end; at = Math.Max(at, at < end ? _tokens[at].Partner : at) + 1)
            {
                if (at != end && !IsPunctuation(sql, at, ','))
                {
                    continue;
                }

                if (at == first || (values == position && !TryWriteValue(sql, first, at - 1, call)))
                {
                    return false;
                }

                (values, first) = (values + 1, at + 1);
            }

            if (values != count)
            {
                return false;
            }

            if (position < 0)
            {
                _edits.Add((_tokens[end].Start, 0, $", {(_rows == 0 ? firstCall : call)}"));
            }

            _rows++;
            next = end + 1;
            if (!IsPunctuation(sql, next, ','))
            {
                return Ends(sql, next) && _edits.Count > 0;
            }

            next++;
        }
    }

    // Makes a NULL rowid value use graft_id. A value that starts with a number or a string literal is left unchanged.
    private bool TryWriteValue(ReadOnlySpan<byte> sql, int first, int last, string call)
    {
        _hasOwnIds |= first != last || !_tokens.Is(sql, first, "NULL"u8);
        if (_tokens[first].Kind is SqlTokenKind.Number or SqlTokenKind.Text)
        {
            return true;
        }

        if (first == last && _tokens.Is(sql, first, "NULL"u8))
        {
            return Replace(first, last, call);
        }

        _edits.Add((_tokens[first].Start, 0, "coalesce("));
        _edits.Add((_tokens[last].Start + _tokens[last].Length, 0, $", {call})"));
        return true;
    }

    private bool Replace(int first, int last, string text)
    {
        _edits.Add((_tokens[first].Start, _tokens[last].Start + _tokens[last].Length - _tokens[first].Start, text));
        return true;
    }

    private bool Has(ReadOnlySpan<byte> sql, int from, ReadOnlySpan<byte> word)
    {
        while (from < _tokens.Count && !_tokens.Is(sql, from, word))
        {
            from++;
        }

        return from < _tokens.Count;
    }

    private bool Ends(ReadOnlySpan<byte> sql, int at) =>
        at >= _tokens.Count || _tokens.Is(sql, at, "ON"u8) || _tokens.Is(sql, at, "RETURNING"u8);

    private bool IsPunctuation(ReadOnlySpan<byte> sql, int at, char mark) =>
        at < _tokens.Count && _tokens[at].Length == 1 && sql[_tokens[at].Start] == (byte)mark;

    // Returns null if the token is not a name.
    private string? ReadName(ReadOnlySpan<byte> sql, int at)
    {
        if (at >= _tokens.Count)
        {
            return null;
        }

        ReadOnlySpan<byte> name = SqlTokenReader.NameOf(sql.Slice(_tokens[at].Start, _tokens[at].Length));
        bool isName = _tokens[at].Kind is SqlTokenKind.Word or SqlTokenKind.Name;
        return isName && !name.IsEmpty ? NameText.Of(name) : null;
    }

    private static int IndexOf(IReadOnlyList<string> columns, string name)
    {
        for (int i = 0; i < columns.Count; i++)
        {
            if (NameText.Fold(columns[i]) == NameText.Fold(name))
            {
                return i;
            }
        }

        return -1;
    }
}
