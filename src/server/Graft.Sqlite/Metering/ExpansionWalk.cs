using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>
/// Counts the words (tokens) of a statement in the form that SQLite compiles: with every view and common table
/// expression expanded at each reference, and every name replaced by the expression that it stands for.
/// </summary>
/// <remarks>
/// Where SQLite may or may not expand something, the walk assumes an expansion, because an underestimate can stall the
/// whole cluster. Names are recognized as in SQLite's grammar (parse.y), including keywords and quoted names.
/// </remarks>
internal ref partial struct ExpansionWalk
{
    private readonly ReadOnlySpan<byte> _sql;
    private readonly SqlTokens _tokens;
    private readonly SchemaCosts _schema;
    private readonly long _visitsMax;
    private readonly int _outerNesting;
    private readonly ref WalkEffort _effort;
    private long _visits;
    private int _nesting;

    /// <summary>Creates a walk over one statement.</summary>
    /// <param name="sql">The statement's text.</param>
    /// <param name="tokens">The statement's tokens, as SQLite reads them.</param>
    /// <param name="schema">The costs of the schema's tables and views.</param>
    /// <param name="outerNesting">
    /// For a view, the subquery nesting depth at which other views reference this one.
    /// </param>
    /// <param name="effort">Counts the work of the walk itself.</param>
    internal ExpansionWalk(
        ReadOnlySpan<byte> sql,
        SqlTokens tokens,
        SchemaCosts schema,
        int outerNesting,
        ref WalkEffort effort
    )
    {
        _sql = sql;
        _effort = ref effort;
        (_tokens, _schema, _outerNesting) = (tokens, schema, outerNesting);

        // Almost every statement needs one or two visits per token. A statement that needs this many visits would cause
        // just as many expansions in SQLite.
        _visitsMax = 500_000 + (16L * tokens.Count);
    }

    /// <summary>The number of common table expressions in the statement.</summary>
    internal int Definitions { get; private set; }

    private readonly bool IsOver => _visits > _visitsMax || _effort.IsExhausted;

    // The stack check protects threads with small stacks, and rule sets that don't limit the nesting across views.
    private readonly bool IsTooDeep =>
        _nesting > SqlMeasure.DepthMax
        || (_schema.IsBounded && _outerNesting + _nesting > SqlMeasure.NestingMax)
        || !RuntimeHelpers.TryEnsureSufficientExecutionStack();

    /// <summary>Measures the statement.</summary>
    /// <param name="isView">Whether the statement defines a view whose columns are needed.</param>
    internal Relation Run(bool isView)
    {
        // PRAGMA table_info(v) compiles the view v, and CREATE INDEX and ALTER TABLE compile a table's generated
        // columns.
        bool namesAnywhere = NamesAnywhere();
        SqlCost named = default;
        NameSizes? columns = null;
        for (int i = 1; i < _tokens.Count && namesAnywhere && !IsOver; i++)
        {
            Relation table = IsName(i) ? Find(NameOf(i)) : Relation.Table;
            named = named.With(table.Cost);
            AddNames(ref columns, null, table);
        }

        Relation all = Level(0, _tokens.Count, null, columns, wantsColumns: isView);
        named = named with { Work = named.Work + _effort.Steps };
        return all with { Cost = all.Cost.With(IsOver ? SqlCost.Endless : named) };
    }

    private readonly Relation Find(ReadOnlySpan<byte> name) => _schema.Find(name, _outerNesting + _nesting);

    private readonly void AddNames(ref NameSizes? names, NameSizes? outer, Relation relation) =>
        _effort.Add(NameSizes.Add(ref names, outer, relation, _schema.Comparer));

    // Measures a parenthesized range or a whole statement, which may be a sequence of SELECTs. The threads that apply
    // commands have enough stack for the permitted depth (docs/internals/sqlite.md, K5).
    private Relation Level(int from, int end, CommonTables? scope, NameSizes? outer, bool wantsColumns)
    {
        if (IsOver)
        {
            return Relation.Table;
        }

        if (IsTooDeep)
        {
            return Relation.Table with { Cost = SqlCost.Table with { Depth = SqlMeasure.DepthMax + 1 } };
        }

        _nesting++;
        SqlCost cost = SqlCost.Table;
        Relation? columns = null;
        List<ColumnSize>? others = null;
        long largest = 1;
        int at = from;
        while (at < end && !_effort.IsExhausted)
        {
            if (IsWith(at))
            {
                at = ReadWith(at, ref scope, outer, ref cost);
                continue;
            }

            int next = After(at);
            while (next < end && !_tokens.Is(_sql, next, "SELECT"u8) && !IsWith(next))
            {
                next = After(next);
            }

            Relation part = Part(at, next, scope, outer, wantsColumns);
            cost = cost.With(part.Cost) with { Tables = Math.Max(cost.Tables, part.Cost.Tables) };
            if (wantsColumns && (part.Columns.Count > 0 || part.IsPartial))
            {
                if (columns is null)
                {
                    columns = part;
                }
                else if (part.Largest is > 1 and var size)
                {
                    largest = Math.Max(largest, size);
                    others ??= [.. columns.Others];
                    others.AddRange(part.Columns);
                    others.AddRange(part.Others);
                }
            }

            at = next;
        }

        _nesting--;
        cost = cost with { Nesting = cost.Nesting + 1 };
        columns ??= Relation.Table;
        return (others is null ? columns : Merged(columns, largest, others)) with { Cost = cost };
    }

    // Each column of a compound SELECT counts as the largest column of any of its parts.
    private static Relation Merged(Relation first, long largest, List<ColumnSize> others) =>
        first with
        {
            Columns = [.. first.Columns.Select(column => column with { Size = Math.Max(column.Size, largest) })],
            Others = others,
        };

    private Relation Part(int from, int end, CommonTables? scope, NameSizes? outer, bool wantsColumns)
    {
        bool selects = _tokens.Is(_sql, from, "SELECT"u8);
        int listEnd = selects ? EndOfClause(from + 1, end, endsAtFrom: true) : FindFrom(from, end);
        SqlCost cost = SqlCost.Table;
        NameSizes? sources = null;
        List<(int From, int End)>? rest = null;
        int tables = 1;
        for (int at = listEnd; at < end; )
        {
            rest ??= [];
            int next;
            if (IsFrom(at))
            {
                next = EndOfClause(at + 1, end, endsAtFrom: false);
                int joined = Tables(at + 1, next, scope, outer, ref sources, ref cost, rest);
                cost = cost with { Work = cost.Work + SqlMeasure.Join(joined) + 1, Words = cost.Words + 1 };
                tables = Math.Max(tables, joined);
            }
            else
            {
                next = FindFrom(at, end);
                rest.Add((at, next));
            }

            at = next;
        }

        if (!selects)
        {
            AddTarget(from, listEnd, outer, ref sources);
        }

        Relation? columns = null;
        NameSizes? names = sources ?? outer;
        if (selects && (wantsColumns || rest is not null))
        {
            cost = cost with { Work = cost.Work + 1, Words = cost.Words + 1 };
            columns = Columns(from + 1, listEnd, scope, sources, names, ref cost);
            NameSizes? aliases = null;
            AddNames(ref aliases, names, columns);
            names = aliases ?? names;
        }
        else if (wantsColumns && _tokens.Is(_sql, from, "VALUES"u8))
        {
            columns = Rows(from + 1, listEnd, scope, names, ref cost);
        }
        else
        {
            Expression(from, listEnd, scope, names, ref cost);
        }

        foreach ((int start, int stop) in rest ?? [])
        {
            Expression(start, stop, scope, names, ref cost);
            CountOrder(start, stop, names, ref cost);
        }

        return (columns ?? new Relation(default, [], [], IsPartial: false)) with
        {
            Cost = cost with { Tables = Math.Min(tables, SqlMeasure.TablesMax) },
        };
    }

    // Measures the tables after FROM. Other parts, such as ON, are deferred until all tables are known.
    private int Tables(
        int from,
        int end,
        CommonTables? scope,
        NameSizes? outer,
        ref NameSizes? sources,
        ref SqlCost cost,
        List<(int From, int End)> rest
    )
    {
        // Joins in parentheses can be nested to any depth, so their ends are kept on the heap and not on the stack.
        Stack<int>? outerEnds = null;
        int tables = 0;
        int done = from;
        bool wantsTable = true;
        for (int i = from; !IsOver; i++)
        {
            if (i >= end)
            {
                if (outerEnds is not { Count: > 0 })
                {
                    break;
                }

                rest.Add((done, end));
                (i, done, end, wantsTable) = (end, end + 1, outerEnds.Pop(), false);
                continue;
            }

            _visits++;
            SqlToken token = _tokens[i];
            bool opens = token.Kind == SqlTokenKind.Open && token.Partner > i;
            if (!wantsTable || !(opens || IsName(i)))
            {
                wantsTable |= token.Kind == SqlTokenKind.Comma || _tokens.Is(_sql, i, "JOIN"u8);
                i = opens ? token.Partner : i;
                continue;
            }

            rest.Add((done, i));
            if (opens && !IsSelect(i + 1))
            {
                (outerEnds ??= []).Push(end);
                end = token.Partner;
            }
            else
            {
                wantsTable = false;
                Relation table = opens
                    ? Level(i + 1, token.Partner, scope, outer, wantsColumns: true)
                    : Referenced(ref i, scope, outer);
                i = opens ? token.Partner : i;
                cost = cost.With(table.Cost);
                cost = cost with { Work = cost.Work + 1, Words = cost.Words + 1 };
                AddNames(ref sources, outer, table);
                tables = Math.Min(SqlMeasure.TablesMax, tables + Math.Max(1, table.Cost.Tables));
            }

            done = i + 1;
        }

        rest.Add((done, end));
        return tables;
    }

    // Returns the expression's word count, which is the cost of each name that refers to the expression.
    private long Expression(int from, int end, CommonTables? scope, NameSizes? names, ref SqlCost cost)
    {
        long size = 0;
        for (int i = from; i < end && !IsOver; i++)
        {
            _visits++;
            SqlToken token = _tokens[i];
            long tokenSize = 1;
            if (token.Kind == SqlTokenKind.Open && token.Partner > i && IsSelect(i + 1))
            {
                Relation inner = Level(i + 1, token.Partner, scope, names, wantsColumns: false);
                cost = cost.With(inner.Cost);
                size += inner.Cost.Words;
                i = token.Partner;
            }
            else if (IsName(i) && NamesTable(i))
            {
                Relation table = Referenced(ref i, scope, names);
                cost = cost.With(table.Cost);
                size += table.Cost.Words;
            }
            else if (names is not null)
            {
                tokenSize = SizeOf(i, names);
            }

            size = Math.Min(SqlCost.Max, size + tokenSize);
            cost = cost with
            {
                Work = Math.Min(SqlCost.Max, cost.Work + tokenSize + (token.Length >> 4)),
                Words = Math.Min(SqlCost.Max, cost.Words + tokenSize),
            };
        }

        return size;
    }

    // ORDER BY 2 and GROUP BY 2 refer to the second result column.
    private readonly void CountOrder(int from, int end, NameSizes? names, ref SqlCost cost)
    {
        if (names is null)
        {
            return;
        }

        for (int i = from + 1; i < end; i = After(i))
        {
            if (
                _tokens[i].Kind == SqlTokenKind.Number
                && (_tokens[i - 1].Kind == SqlTokenKind.Comma || _tokens.Is(_sql, i - 1, "BY"u8))
            )
            {
                cost = cost.With(new SqlCost(names.Largest, names.Largest, 1, 0, 0));
            }
        }
    }

    private Relation Referenced(ref int at, CommonTables? scope, NameSizes? outer)
    {
        bool hasSchema = false;
        while (at + 2 < _tokens.Count && _tokens[at + 1].Kind == SqlTokenKind.Dot && IsName(at + 2))
        {
            (at, hasSchema) = (at + 2, true);
        }

        ReadOnlySpan<byte> name = NameOf(at);
        for (CommonTables? enclosing = hasSchema ? null : scope; enclosing is not null; enclosing = enclosing.Outer)
        {
            _visits++;
            _effort.AddName(name.Length);
            if (enclosing.ByName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out CommonTable? table))
            {
                return Of(table, outer);
            }
        }

        return Find(name);
    }

    private Relation Of(CommonTable table, NameSizes? outer)
    {
        if (table.IsOpen)
        {
            // A recursive self-reference is not expanded again.
            return Relation.Table;
        }

        if (table.Known is { } known && outer is null)
        {
            return known;
        }

        table.IsOpen = true;
        Relation body = Level(table.Body + 1, _tokens[table.Body].Partner, table.Scope, outer, wantsColumns: true);
        table.IsOpen = false;
        body = body with { Cost = SqlMeasure.Nested(body.Cost) };
        _effort.Add(table.Columns.Count + body.Columns.Count + body.Others.Count);
        body = table.Columns.Count > 0 ? body.Renamed(table.Columns) : body;
        table.Known = outer is null ? body : table.Known;
        return body;
    }

    private readonly long SizeOf(int at, NameSizes names)
    {
        if (
            _tokens[at].Kind is not (SqlTokenKind.Word or SqlTokenKind.Name)
            || (at + 1 < _tokens.Count && _tokens[at + 1].Kind == SqlTokenKind.Open)
        )
        {
            return 1;
        }

        ReadOnlySpan<byte> name = NameOf(at);
        if (name.Contains((byte)':'))
        {
            // SQLite renames the second of two columns named a to a:1.
            return names.Largest;
        }

        long size = 1;
        for (NameSizes? enclosing = names; enclosing is not null; enclosing = enclosing.Outer)
        {
            _effort.AddName(name.Length);
            size = Math.Max(size, enclosing.Of(name));
        }

        return size;
    }
}
