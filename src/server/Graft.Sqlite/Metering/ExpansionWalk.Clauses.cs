using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary><content>Finds the boundaries of clauses and result columns.</content></summary>
internal ref partial struct ExpansionWalk
{
    private readonly ReadOnlySpan<byte> NameOf(int at)
    {
        _effort.AddName(_tokens[at].Length);
        return SqlTokenReader.NameOf(_sql.Slice(_tokens[at].Start, _tokens[at].Length));
    }

    // Matches the grammar's nm rule. Keywords that cannot be names never appear where a name is expected.
    private readonly bool IsName(int at) =>
        at < _tokens.Count && _tokens[at].Kind is SqlTokenKind.Word or SqlTokenKind.Name or SqlTokenKind.Text;

    // Returns the next token at the same nesting level.
    private readonly int After(int at)
    {
        _effort.Add(1);
        return Math.Max(at, _tokens[at].Partner) + 1;
    }

    private readonly bool IsSelect(int at) =>
        _tokens.Is(_sql, at, "SELECT"u8) || _tokens.Is(_sql, at, "VALUES"u8) || IsWith(at);

    // Matches the table in: a IN table, INSERT INTO table, UPDATE OR FAIL table.
    private readonly bool NamesTable(int at) =>
        _tokens.Is(_sql, at - 1, "IN"u8)
        || _tokens.Is(_sql, at - 1, "INTO"u8)
        || _tokens.Is(_sql, at - 1, "UPDATE"u8)
        || (_tokens.Is(_sql, at - 2, "OR"u8) && _tokens.Is(_sql, at - 3, "UPDATE"u8));

    // Whether any name in the statement may refer to a table.
    private readonly bool NamesAnywhere()
    {
        int first =
            !_tokens.Is(_sql, 0, "EXPLAIN"u8) ? 0
            : _tokens.Is(_sql, 1, "QUERY"u8) ? 3
            : 1;
        return _tokens.Is(_sql, first, "PRAGMA"u8)
            || _tokens.Is(_sql, first, "ANALYZE"u8)
            || _tokens.Is(_sql, first, "REINDEX"u8)
            || _tokens.Is(_sql, first, "ALTER"u8)
            || (
                _tokens.Is(_sql, first, "CREATE"u8)
                && (_tokens.Is(_sql, first + 1, "INDEX"u8) || _tokens.Is(_sql, first + 1, "UNIQUE"u8))
            );
    }

    // The columns that an INSERT or UPDATE writes and returns belong to its target table.
    private readonly void AddTarget(int from, int end, NameSizes? outer, ref NameSizes? names)
    {
        for (int i = from + 1; i < end; i = After(i))
        {
            if (IsName(i) && NamesTable(i) && !_tokens.Is(_sql, i - 1, "IN"u8))
            {
                int name = i + 2 < end && _tokens[i + 1].Kind == SqlTokenKind.Dot ? i + 2 : i;
                AddNames(ref names, outer, Find(NameOf(name)));
                return;
            }
        }
    }

    private readonly bool IsFrom(int at) => _tokens.Is(_sql, at, "FROM"u8) && !_tokens.Is(_sql, at - 1, "DISTINCT"u8);

    private readonly int FindFrom(int from, int end)
    {
        while (from < end && !IsFrom(from))
        {
            from = After(from);
        }

        return Math.Min(from, end);
    }

    private readonly int EndOfClause(int from, int end, bool endsAtFrom)
    {
        while (from < end && !(endsAtFrom && IsFrom(from)) && !BeginsClause(from))
        {
            from = After(from);
        }

        return Math.Min(from, end);
    }

    private readonly bool BeginsClause(int at)
    {
        if (_tokens[at].Kind != SqlTokenKind.Word || _tokens[at].Length is < 3 or > 9)
        {
            return false;
        }

        ReadOnlySpan<byte> word = _sql.Slice(_tokens[at].Start, _tokens[at].Length);
        return OwnNames.Is(word, "WHERE"u8)
            || OwnNames.Is(word, "GROUP"u8)
            || OwnNames.Is(word, "ORDER"u8)
            || OwnNames.Is(word, "LIMIT"u8)
            || OwnNames.Is(word, "HAVING"u8)
            || OwnNames.Is(word, "UNION"u8)
            || OwnNames.Is(word, "EXCEPT"u8)
            || OwnNames.Is(word, "INTERSECT"u8)
            || OwnNames.Is(word, "SET"u8)
            || OwnNames.Is(word, "RETURNING"u8)
            // In any other position, WINDOW is an identifier (analyzeWindowKeyword in tokenize.c).
            || (OwnNames.Is(word, "WINDOW"u8) && IsName(at + 1) && _tokens.Is(_sql, at + 2, "AS"u8));
    }

    // WITH can also be an identifier. Treat the token as a keyword only if a name, AS and a parenthesis follow.
    private readonly bool IsWith(int at) => _tokens.Is(_sql, at, "WITH"u8) && BodyOf(FirstOfWith(at), out _) >= 0;

    private readonly int FirstOfWith(int at) => _tokens.Is(_sql, at + 1, "RECURSIVE"u8) ? at + 2 : at + 1;

    // Parses name (columns) AS NOT MATERIALIZED (…) and returns the index of the body's opening parenthesis; −1 if the
    // tokens do not match.
    private readonly int BodyOf(int name, out int columns)
    {
        columns = -1;
        if (!IsName(name))
        {
            return -1;
        }

        int next = name + 1;
        if (next < _tokens.Count && _tokens[next].Kind == SqlTokenKind.Open && _tokens[next].Partner > next)
        {
            columns = next;
            next = After(next);
        }

        if (!_tokens.Is(_sql, next, "AS"u8))
        {
            return -1;
        }

        next += _tokens.Is(_sql, next + 1, "NOT"u8) ? 2 : 1;
        next += _tokens.Is(_sql, next, "MATERIALIZED"u8) ? 1 : 0;
        return next < _tokens.Count && _tokens[next].Kind == SqlTokenKind.Open && _tokens[next].Partner > next
            ? next
            : -1;
    }

    private int ReadWith(int at, ref CommonTables? scope, NameSizes? outer, ref SqlCost cost)
    {
        var tables = new CommonTables(scope, _schema.Comparer);
        int next = FirstOfWith(at);
        cost = cost with { Work = cost.Work + 1, Words = cost.Words + 1 };
        while (BodyOf(next, out int columns) is >= 0 and var body)
        {
            _visits++;
            Definitions++;
            tables.ByName.TryAdd(
                NameOf(next).ToArray(),
                new CommonTable(tables, columns < 0 ? [] : NamesIn(columns), body)
            );
            next = After(body);
            if (next >= _tokens.Count || _tokens[next].Kind != SqlTokenKind.Comma)
            {
                break;
            }

            next++;
        }

        // Each definition is also charged once for itself, because SQLite parses it and resolves the names inside.
        scope = tables;
        foreach (CommonTable table in tables.ByName.Values)
        {
            cost = cost.With(Of(table, outer).Cost);
        }

        return next;
    }

    private readonly List<byte[]> NamesIn(int opened)
    {
        var names = new List<byte[]>();
        _effort.Add(_tokens[opened].Partner - opened);
        for (int i = opened + 1; i < _tokens[opened].Partner; i++)
        {
            if (IsName(i) && _tokens[i - 1].Kind is SqlTokenKind.Open or SqlTokenKind.Comma)
            {
                names.Add(NameOf(i).ToArray());
            }
        }

        return names;
    }

    private Relation Columns(
        int from,
        int end,
        CommonTables? scope,
        NameSizes? sources,
        NameSizes? names,
        ref SqlCost cost
    )
    {
        var columns = new List<ColumnSize>();
        var others = new List<ColumnSize>();
        bool isPartial = false;
        if (_tokens.Is(_sql, from, "DISTINCT"u8) || _tokens.Is(_sql, from, "ALL"u8))
        {
            from++;
        }

        while (from < end && !IsOver)
        {
            int next = from;
            while (next < end && _tokens[next].Kind != SqlTokenKind.Comma)
            {
                next = After(next);
            }

            next = Math.Min(next, end);
            long size = Expression(from, next, scope, names, ref cost);
            if (next > from && IsStar(from, next))
            {
                isPartial = true;
                foreach ((byte[] name, long known) in sources?.Own ?? [])
                {
                    _visits++;
                    others.Add(new ColumnSize(name, known));
                }
            }
            else if (next > from)
            {
                columns.Add(Column(from, next, size, names, others));
            }

            from = next + 1;
        }

        return new Relation(default, columns, others, isPartial);
    }

    private readonly bool IsStar(int from, int end) =>
        _sql[_tokens[end - 1].Start] == (byte)'*' && (end - from == 1 || _tokens[end - 2].Kind == SqlTokenKind.Dot);

    // Returns the column's name and size, and adds the other names that may refer to the column
    // (sqlite3ColumnsFromExprList in select.c).
    private readonly ColumnSize Column(int from, int end, long size, NameSizes? names, List<ColumnSize> others)
    {
        byte[] name = IsName(end - 1) ? NameOf(end - 1).ToArray() : [];
        if (end - from > 2 && _tokens.Is(_sql, end - 2, "AS"u8))
        {
            return new ColumnSize(name, IsPlain(from, end - 2) ? SizeOfName(end - 3, names) : size);
        }

        if (IsPlain(from, end))
        {
            return new ColumnSize(name, SizeOfName(end - 1, names));
        }

        int last = _tokens[end - 1].Start + _tokens[end - 1].Length;
        _effort.Add(end - from);
        _effort.AddName(last - _tokens[from].Start);
        if (_effort.IsExhausted)
        {
            return new ColumnSize(name, size);
        }

        others.Add(new ColumnSize(_sql[_tokens[from].Start..last].ToArray(), size));
        for (int i = from; i < end && names is not null && !_effort.IsExhausted; i++)
        {
            // Expressions such as (a) and a COLLATE NOCASE are named a.
            if (SizeOf(i, names) > 1)
            {
                others.Add(new ColumnSize(NameOf(i).ToArray(), size));
            }
        }

        return new ColumnSize(name, size);
    }

    private readonly long SizeOfName(int at, NameSizes? names) => names is null ? 1 : SizeOf(at, names);

    // Matches a, t.a or main.t.a.
    private readonly bool IsPlain(int from, int end)
    {
        for (int i = from; i < end; i++)
        {
            if ((i - from) % 2 == 0 ? !IsName(i) : _tokens[i].Kind != SqlTokenKind.Dot)
            {
                return false;
            }
        }

        return (end - from) % 2 == 1;
    }

    private readonly int ValuesIn(int opened)
    {
        int count = 1;
        for (int i = opened + 1; i < _tokens[opened].Partner; i = After(i))
        {
            count += _tokens[i].Kind == SqlTokenKind.Comma ? 1 : 0;
        }

        return count;
    }

    // VALUES (…), (…): SQLite names the columns column1, column2 and so on.
    private Relation Rows(int from, int end, CommonTables? scope, NameSizes? names, ref SqlCost cost)
    {
        int count = 0;
        long largest = 1;
        for (int i = from; i < end; i = After(i))
        {
            if (_tokens[i].Kind == SqlTokenKind.Open && _tokens[i].Partner > i)
            {
                count = count == 0 ? ValuesIn(i) : count;
                largest = Math.Max(largest, Expression(i, _tokens[i].Partner + 1, scope, names, ref cost));
            }
        }

        return new Relation(
            default,
            [
                .. Enumerable
                    .Range(1, count)
                    .Select(number => new ColumnSize(
                        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"column{number}")),
                        largest
                    )),
            ],
            [],
            IsPartial: false
        );
    }
}
