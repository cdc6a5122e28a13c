using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>
/// Estimates the cost of compiling an SQL text before SQLite compiles it (docs/internals/sqlite.md, <i>Costs</i>).
/// </summary>
/// <remarks>
/// SQLite expands a view or common table expression at every reference. Thirty short ones that each reference the
/// previous one twice expand to a billion copies. The expansion cannot be interrupted, and none of SQLite's limits
/// applies.
/// </remarks>
/// <param name="isExact">
/// Whether to tokenize and resolve names exactly as SQLite does (<see cref="SqlRules.ReadsAsSqlite"/>).
/// </param>
internal sealed class SqlMeasure(bool isExact = false)
{
    /// <summary>The maximum nesting depth. Deeper nesting overflows the stack on which SQLite compiles.</summary>
    internal const int DepthMax = 1_000;

    /// <summary>The maximum total nesting depth of subqueries across views and common table expressions.</summary>
    internal const int NestingMax = 5_000;

    // Far above TablesMax, and low enough that sums can't overflow.
    private const int CountedTablesMax = 1 << 30;

    // Measured: planning an equijoin of 60 tables with 100 indexes each takes 1.5 s, and of 8 tables 20 ms. A view
    // nested over 990 others takes 3.4 s.
    private const int WorkPerPair = 250;
    private const int WorkPerLevel = 200;
    internal const int TablesMax = 64;

    private readonly SqlTokens _tokens = new(isExact);
    private readonly List<Clause> _clauses = [];
    private readonly Dictionary<byte[], Definition> _definitions = new(NameComparer.Instance);
    private readonly Dictionary<int, Definition> _bodies = [];
    private int _nesting;
    private Relation _all = Relation.Table;

    /// <summary>Frees the tokens of a very long statement.</summary>
    internal void ReleaseMemory() => _tokens.Read([]);

    /// <summary>Measures the first statement of an SQL text.</summary>
    /// <param name="sql">The SQL text.</param>
    /// <param name="schema">The costs of the schema's names.</param>
    /// <param name="length">The length of the statement.</param>
    internal SqlCost First(ReadOnlySpan<byte> sql, SchemaCosts schema, out int length)
    {
        SqlCost cost = Piece(sql, schema);
        length = _tokens.Length;
        if (!Is(sql, FirstWord(sql), "CREATE"u8))
        {
            return cost;
        }

        if (!CreatesTrigger(sql))
        {
            return cost.With(isExact ? OfNewTable(sql[..length], schema) : default) with { Longest = length };
        }

        // A trigger's body is a sequence of statements up to END.
        while (length < sql.Length)
        {
            ReadOnlySpan<byte> rest = sql[length..];
            cost = cost.With(Piece(rest, schema));
            length += _tokens.Length;
            if (Is(rest, 0, "END"u8))
            {
                break;
            }
        }

        return cost with
        {
            Longest = length,
        };
    }

    /// <summary>
    /// Returns the length of the first statement including the semicolon, or the length of the whole text if the
    /// statement is unterminated.
    /// </summary>
    /// <param name="sql">The SQL text.</param>
    /// <param name="isEmpty">Whether that range contains only whitespace and comments.</param>
    internal int LengthOf(ReadOnlySpan<byte> sql, out bool isEmpty)
    {
        if (isExact)
        {
            return StatementEnd.Find(sql, out isEmpty);
        }

        _tokens.Read(sql);
        isEmpty = _tokens.Count == 0;
        int length = _tokens.Length;
        bool isTrigger = Is(sql, FirstWord(sql), "CREATE"u8) && CreatesTrigger(sql);
        for (bool isOpen = isTrigger; isOpen && length < sql.Length; length += _tokens.Length)
        {
            _tokens.Read(sql[length..]);
            isOpen = !Is(sql[length..], 0, "END"u8);
        }

        return length;
    }

    // Matches CREATE TRIGGER and CREATE TEMP TRIGGER.
    private bool CreatesTrigger(ReadOnlySpan<byte> sql)
    {
        int next = FirstWord(sql) + 1;
        return Is(sql, next, "TRIGGER"u8)
            || (
                Is(sql, next + 1, "TRIGGER"u8) && (!isExact || Is(sql, next, "TEMP"u8) || Is(sql, next, "TEMPORARY"u8))
            );
    }

    // Returns the index of the first token after any EXPLAIN or EXPLAIN QUERY PLAN.
    private int FirstWord(ReadOnlySpan<byte> sql) =>
        !isExact || !Is(sql, 0, "EXPLAIN"u8) ? 0
        : Is(sql, 1, "QUERY"u8) ? 3
        : 1;

    /// <summary>Returns the view or table that a statement creates; null if it creates neither.</summary>
    private static SchemaObject? CreatedObject(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        int next = tokens.Is(sql, 1, "TEMP"u8) || tokens.Is(sql, 1, "TEMPORARY"u8) ? 2 : 1;
        byte[]? type =
            tokens.Is(sql, next, "VIEW"u8) ? [.. "view"u8]
            : tokens.Is(sql, next, "TABLE"u8) ? [.. "table"u8]
            : null;
        next += tokens.Is(sql, next + 1, "IF"u8) && tokens.Is(sql, next + 2, "NOT"u8) ? 4 : 1;
        next += tokens.Is(sql, next + 1, "."u8) ? 2 : 0;
        if (type is null || !tokens.Is(sql, 0, "CREATE"u8) || next >= tokens.Count)
        {
            return null;
        }

        byte[] name = SqlTokenReader.NameOf(sql.Slice(tokens[next].Start, tokens[next].Length)).ToArray();
        return new SchemaObject(type, name, name, sql.ToArray(), RootPage: 0);
    }

    // SQLite resolves a new table's generated columns once, to detect circular references (sqlite3EndTable in build.c).
    private static SqlCost OfNewTable(ReadOnlySpan<byte> sql, SchemaCosts schema) =>
        CreatedObject(sql) is { } created && created.Type[0] == (byte)'t'
            ? GeneratedColumns.Find(sql, columns: 0, schema).Cost
            : default;

    /// <summary>Measures a view and its columns.</summary>
    internal Relation View(ReadOnlySpan<byte> sql, SchemaCosts schema, int outerNesting)
    {
        SqlCost cost = Nested(Piece(sql, schema, isView: true, outerNesting));
        int select = 0;
        while (select < _tokens.Count && !Is(sql, select, "AS"u8))
        {
            select = Math.Max(select, _tokens[select].Partner) + 1;
        }

        // CREATE VIEW v(a, b) AS …
        var names = new List<byte[]>();
        int first = select > 0 && select < _tokens.Count ? _tokens[select - 1].Partner + 1 : 0;
        for (int i = first; i > 0 && i < select; i += 2)
        {
            names.Add(SqlTokenReader.NameOf(sql.Slice(_tokens[i].Start, _tokens[i].Length)).ToArray());
        }

        return (names.Count > 0 ? _all.Renamed(names) : _all) with
        {
            Cost = cost,
        };
    }

    private SqlCost Piece(ReadOnlySpan<byte> sql, SchemaCosts schema, bool isView = false, int outerNesting = 0)
    {
        _tokens.Read(sql);
        SqlCost cost;
        int definitions;
        if (isExact)
        {
            WalkEffort effort = schema.IsBounded ? new WalkEffort(_tokens) : default;
            var walk = new ExpansionWalk(sql, _tokens, schema, outerNesting, ref effort);
            _all = walk.Run(isView);
            (cost, definitions) = (_all.Cost, walk.Definitions);
        }
        else
        {
            _definitions.Clear();
            _bodies.Clear();
            FindDefinitions(sql);
            _nesting = 0;
            (cost, definitions) = (Range(sql, schema, 0, _tokens.Count), _bodies.Count);
        }

        if (SetsRowValueWithFrom(sql))
        {
            cost = cost.With(SqlCost.Fatal);
        }

        return cost with
        {
            Work = cost.Work + QuadraticCosts.Work(sql, _tokens, definitions, cost.Words, schema.IsBounded),
            Longest = Math.Max(cost.Longest, Math.Max(_tokens.Longest, LongestRow(sql))),
        };
    }

    // A literal row is about as long as its SQL text. Without this estimate, a row made of several strings would be
    // found to exceed the current value length limit (EntryMeter) only when written, forcing a retry of the whole
    // entry.
    private int LongestRow(ReadOnlySpan<byte> sql)
    {
        int longest = 0;
        if (_tokens.Length <= EntryMeter.BytesAt(0))
        {
            return longest;
        }

        int at = 0;
        while (at < _tokens.Count && !Is(sql, at, "VALUES"u8))
        {
            at++;
        }

        for (at++; at < _tokens.Count && _tokens[at].Partner > at; at += 2)
        {
            int start = _tokens[at].Start;
            at = _tokens[at].Partner;
            longest = Math.Max(longest, _tokens[at].Start - start);
        }

        return longest;
    }

    // Detects UPDATE … SET (a, b)=(SELECT …) FROM …. With a compound SELECT in that FROM, SQLite 3.35 may crash while
    // running the statement.
    private bool SetsRowValueWithFrom(ReadOnlySpan<byte> sql)
    {
        bool updates = false,
            sets = false,
            isRow = false,
            selects = false;
        for (int i = 0; i < _tokens.Count; i++)
        {
            int partner = _tokens[i].Partner;
            if (partner > i)
            {
                for (int inner = i + 1; isRow && !selects && inner < partner; inner++)
                {
                    selects = Is(sql, inner, "SELECT"u8);
                }

                i = partner;
                isRow |= sets && i + 1 < _tokens.Count && sql[_tokens[i + 1].Start] == (byte)'=';
                continue;
            }

            updates |= Is(sql, i, "UPDATE"u8);
            sets |= updates && Is(sql, i, "SET"u8);
            if (selects && Is(sql, i, "FROM"u8))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the table that the last measured statement alters; empty if there is none.</summary>
    internal byte[] Altered(ReadOnlySpan<byte> sql)
    {
        int name = _tokens.Count > 4 && sql[_tokens[3].Start] == (byte)'.' ? 4 : 2;
        return Is(sql, 0, "ALTER"u8) && Is(sql, 1, "TABLE"u8) && name < _tokens.Count
            ? NameOf(sql, _tokens[name]).ToArray()
            : [];
    }

    /// <summary>Whether the last measured statement names a rowid after <c>RETURNING</c>.</summary>
    internal bool ReturnsRowId(ReadOnlySpan<byte> sql)
    {
        bool returns = false;
        for (int i = 0; i < _tokens.Count; i++)
        {
            ReadOnlySpan<byte> name = NameOf(sql, _tokens[i]);
            if (
                returns
                && (OwnNames.Is(name, "rowid"u8) || OwnNames.Is(name, "_rowid_"u8) || OwnNames.Is(name, "oid"u8))
            )
            {
                return true;
            }

            returns |= Is(sql, i, "RETURNING"u8);
        }

        return false;
    }

    /// <summary>The length of the longest token in the statement that was measured last, in bytes.</summary>
    internal int LongestToken
    {
        get
        {
            int longest = 0;
            for (int i = 0; i < _tokens.Count; i++)
            {
                longest = Math.Max(longest, _tokens[i].Length);
            }

            return longest;
        }
    }

    /// <summary>The lengths of the longest literal and of the longest token of any kind in a text, in bytes.</summary>
    internal (int Literal, int Token) LongestIn(ReadOnlySpan<byte> sql)
    {
        (int literal, int token) = (0, 0);
        while (!sql.IsEmpty)
        {
            _tokens.Read(sql);
            (literal, token) = (Math.Max(literal, _tokens.Longest), Math.Max(token, LongestToken));
            sql = sql[_tokens.Length..];
        }

        return (literal, token);
    }

    /// <summary>Measures all statements of an SQL text.</summary>
    internal SqlCost All(ReadOnlySpan<byte> sql, SchemaCosts schema)
    {
        SqlCost cost = default;
        while (!sql.IsEmpty)
        {
            cost = cost.With(First(sql, schema, out int length));
            sql = sql[length..];
        }

        return cost;
    }

    // Matches name AS (…), name (columns) AS (…) and name AS NOT MATERIALIZED (…). A generated column also matches, but
    // is never referenced as a table.
    private void FindDefinitions(ReadOnlySpan<byte> sql)
    {
        for (int i = 2; i < _tokens.Count; i++)
        {
            if (sql[_tokens[i].Start] != (byte)'(' || _tokens[i].Partner < 0)
            {
                continue;
            }

            int before = i - 1;
            if (Is(sql, before, "MATERIALIZED"u8))
            {
                before -= Is(sql, before - 1, "NOT"u8) ? 2 : 1;
            }

            if (before < 1 || !Is(sql, before, "AS"u8))
            {
                continue;
            }

            int name = _tokens[before - 1].Partner is int opened and > 0 ? opened - 1 : before - 1;
            byte[] key = SqlTokens.Name(sql, _tokens[name]).ToArray();
            if (!_definitions.TryGetValue(key, out Definition? definition))
            {
                _definitions.Add(key, definition = new Definition());
            }

            definition.Bodies.Add(i);
            _bodies.Add(i, definition);
        }
    }

    private SqlCost Range(ReadOnlySpan<byte> sql, SchemaCosts schema, int from, int end)
    {
        int bottom = _clauses.Count;
        _clauses.Add(default);
        var cost = new SqlCost(0, 0, 0, 0, 0);
        for (int i = from; i < end; i++)
        {
            SqlToken token = _tokens[i];
            cost = cost with { Work = cost.Work + 1 + (token.Length >> 4), Words = cost.Words + 1 };
            Clause clause = _clauses[^1];
            switch (sql[token.Start])
            {
                case (byte)'(':
                    if (_bodies.TryGetValue(i, out Definition? definition))
                    {
                        // A definition is charged at each reference, and once here for itself.
                        cost = cost.With(Of(sql, schema, definition));
                        i = token.Partner;
                        break;
                    }

                    bool isGroup = clause.WantsTable && !IsSelect(sql, i + 1);
                    _clauses.Add(new Clause(isGroup, isGroup, isGroup ? 1 : 0, clause.WantsTable));
                    _clauses[^2] = clause with { WantsTable = false };
                    break;
                case (byte)')' when _clauses.Count > bottom + 1:
                    _clauses.RemoveAt(_clauses.Count - 1);
                    cost = cost with { Work = cost.Work + Join(clause.Tables) };
                    if (clause.IsTable)
                    {
                        Clause enclosing = _clauses[^1];
                        long joined = enclosing.Tables + Math.Max(0L, clause.Tables - 1);
                        _clauses[^1] = enclosing with { Tables = (int)Math.Min(CountedTablesMax, joined) };
                    }

                    break;
                case (byte)',' when clause.IsFrom:
                    _clauses[^1] = clause with { Tables = clause.Tables + 1, WantsTable = true };
                    break;
                case (byte)'.' when i > from && clause.WasTable:
                    _clauses[^1] = clause with { WantsTable = true };
                    break;
                case byte first
                    when SqlLexer.IsOfWord(first) || first is (byte)'"' or (byte)'`' or (byte)'[' or (byte)'\'':
                    cost = Word(sql, schema, i, clause, cost);
                    break;
            }
        }

        int tables = 0;
        while (_clauses.Count > bottom)
        {
            tables = Math.Max(tables, _clauses[^1].Tables);
            cost = cost with { Work = cost.Work + Join(_clauses[^1].Tables) };
            _clauses.RemoveAt(_clauses.Count - 1);
        }

        return cost with
        {
            Tables = Math.Clamp(tables, 1, TablesMax),
        };
    }

    private SqlCost Word(ReadOnlySpan<byte> sql, SchemaCosts schema, int at, Clause clause, in SqlCost cost)
    {
        if (clause.WantsTable || Is(sql, at - 1, "IN"u8) || Is(sql, at - 1, "INTO"u8) || Is(sql, at - 1, "UPDATE"u8))
        {
            SqlCost table = Referenced(sql, schema, at);
            int tables = Math.Min(CountedTablesMax, clause.Tables + (clause.IsFrom ? table.Tables - 1 : 0));
            _clauses[^1] = clause with { WantsTable = false, WasTable = true, Tables = tables };
            return cost.With(table);
        }

        ReadOnlySpan<byte> word = sql.Slice(_tokens[at].Start, _tokens[at].Length);
        if (OwnNames.Is(word, "FROM"u8) && !Is(sql, at - 1, "DISTINCT"u8))
        {
            _clauses[^1] = clause with { IsFrom = true, WantsTable = true, Tables = 1 };
        }
        else if (clause.IsFrom && OwnNames.Is(word, "JOIN"u8))
        {
            _clauses[^1] = clause with { WantsTable = true, Tables = clause.Tables + 1 };
        }
        else if (clause.IsFrom && EndsFrom(word))
        {
            _clauses[^1] = clause with { IsFrom = false, WantsTable = false, WasTable = false, Tables = 0 };
            return cost with { Work = cost.Work + Join(clause.Tables) };
        }
        else if (clause.WasTable)
        {
            _clauses[^1] = clause with { WasTable = false };
        }

        return cost;
    }

    private SqlCost Referenced(ReadOnlySpan<byte> sql, SchemaCosts schema, int at)
    {
        ReadOnlySpan<byte> name = SqlTokens.Name(sql, _tokens[at]);
        if (
            _definitions.Count == 0
            || !_definitions.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out Definition? definition)
        )
        {
            return schema.Of(name);
        }

        return Of(sql, schema, definition);
    }

    private SqlCost Of(ReadOnlySpan<byte> sql, SchemaCosts schema, Definition definition)
    {
        if (definition.Cost is { } known)
        {
            return known;
        }

        if (definition.IsOpen)
        {
            // A recursive self-reference is not expanded again.
            return SqlCost.Table;
        }

        // DepthMax applies per statement, so a chain of views multiplies the depth. Hence the additional stack check.
        if (_nesting == DepthMax || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            return SqlCost.Table with { Depth = DepthMax };
        }

        definition.IsOpen = true;
        _nesting++;
        SqlCost cost = default;
        int tables = 1;
        foreach (int body in definition.Bodies)
        {
            SqlCost bodyCost = Range(sql, schema, body + 1, _tokens[body].Partner);
            tables = Math.Max(tables, bodyCost.Tables);
            cost = cost.With(bodyCost);
        }

        _nesting--;
        definition.Cost = Nested(cost with { Tables = tables });
        return definition.Cost.Value;
    }

    /// <summary>
    /// Returns the cost of a view or common table expression at a reference, one nesting level deeper.
    /// </summary>
    internal static SqlCost Nested(in SqlCost cost) =>
        cost with
        {
            Work = cost.Work + (cost.Depth * WorkPerLevel),
            Depth = cost.Depth + 1,
        };

    /// <summary>Returns the cost of planning a join.</summary>
    internal static long Join(int tables)
    {
        long joined = Math.Min(tables, TablesMax);
        return joined < 2 ? 0 : joined * joined * WorkPerPair;
    }

    private static bool EndsFrom(ReadOnlySpan<byte> word) =>
        word.Length is >= 3 and <= 9
        && (
            OwnNames.Is(word, "WHERE"u8)
            || OwnNames.Is(word, "SELECT"u8)
            || OwnNames.Is(word, "GROUP"u8)
            || OwnNames.Is(word, "ORDER"u8)
            || OwnNames.Is(word, "LIMIT"u8)
            || OwnNames.Is(word, "UNION"u8)
            || OwnNames.Is(word, "EXCEPT"u8)
            || OwnNames.Is(word, "INTERSECT"u8)
            || OwnNames.Is(word, "WINDOW"u8)
            || OwnNames.Is(word, "HAVING"u8)
            || OwnNames.Is(word, "RETURNING"u8)
            || OwnNames.Is(word, "SET"u8)
        );

    private ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> sql, in SqlToken token) =>
        isExact ? SqlTokenReader.NameOf(sql.Slice(token.Start, token.Length)) : SqlTokens.Name(sql, token);

    private bool Is(ReadOnlySpan<byte> sql, int at, ReadOnlySpan<byte> word) => _tokens.Is(sql, at, word);

    private bool IsSelect(ReadOnlySpan<byte> sql, int at) =>
        Is(sql, at, "SELECT"u8) || Is(sql, at, "WITH"u8) || Is(sql, at, "VALUES"u8);

    /// <summary>The parser state within one pair of parentheses.</summary>
    /// <param name="IsFrom">Whether the parser is in a table list.</param>
    /// <param name="WantsTable">Whether the next word is a table name.</param>
    /// <param name="Tables">The number of tables joined so far.</param>
    /// <param name="IsTable">Whether the whole range acts as a table in the enclosing clause.</param>
    /// <param name="WasTable">Whether the previous word was a table or schema name.</param>
    private readonly record struct Clause(
        bool IsFrom,
        bool WantsTable,
        int Tables,
        bool IsTable,
        bool WasTable = false
    );

    private sealed class Definition
    {
        internal List<int> Bodies { get; } = [];

        internal SqlCost? Cost { get; set; }

        internal bool IsOpen { get; set; }
    }
}
