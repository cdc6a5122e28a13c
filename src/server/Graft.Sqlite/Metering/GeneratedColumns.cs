namespace Graft.Sqlite;

/// <summary>
/// Measures a table's generated columns. For each reference to a generated column, SQLite compiles the column's
/// expression, and recursively those of the generated columns that the expression references
/// (sqlite3ExprCodeGeneratedColumn in expr.c).
/// </summary>
internal sealed class GeneratedColumns(NameComparer comparer)
{
    /// <summary>
    /// The maximum number of tokens along a chain of columns that refer to each other. SQLite limits the depth of each
    /// expression, but compiles the whole chain recursively.
    /// </summary>
    internal const int ChainTokensMax = 10_000;

    // SQLITE_LIMIT_EXPR_DEPTH. An expression with more tokens than this can be wider, but not deeper.
    private const int ExpressionDepthMax = 1_000;

    private readonly Dictionary<byte[], Column> _columns = new(comparer);
    private readonly Stack<Column> _open = new();

    /// <summary>Returns the cost of referencing a table.</summary>
    /// <param name="sql">The table's CREATE statement.</param>
    /// <param name="columns">The number of columns, including those of the table's indexes.</param>
    /// <param name="schema">The schema that contains the table.</param>
    internal static Relation Find(ReadOnlySpan<byte> sql, int columns, SchemaCosts schema)
    {
        SqlCost cost = SqlCost.Table with { Words = columns };
        if (!SqlText.Contains(sql, "AS"u8))
        {
            return Relation.Table with { Cost = cost };
        }

        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        var generated = new GeneratedColumns(schema.Comparer);
        generated.Read(sql, tokens);
        if (generated._columns.Count == 0)
        {
            return Relation.Table with { Cost = cost };
        }

        long all = 0;
        var sizes = new List<ColumnSize>();
        foreach ((byte[] name, Column column) in generated._columns)
        {
            long size = generated.SizeOf(sql, tokens, column);
            if (schema.IsBounded && column.Chain > ChainTokensMax)
            {
                return Relation.Table with { Cost = cost.With(SqlCost.DeepColumns) };
            }

            all = Math.Min(SqlCost.Max, all + size);
            sizes.Add(new ColumnSize(name, size));
        }

        return new Relation(cost with { Work = all }, [], sizes, IsPartial: true);
    }

    // Parses: name type GENERATED ALWAYS AS (expression)
    private void Read(ReadOnlySpan<byte> sql, SqlTokens tokens)
    {
        int open = 0;
        while (open < tokens.Count && tokens[open].Partner <= open)
        {
            open++;
        }

        int name = open + 1;
        for (int i = name; open < tokens.Count && i < tokens[open].Partner; i = Math.Max(i, tokens[i].Partner) + 1)
        {
            if (tokens[i].Kind == SqlTokenKind.Comma)
            {
                name = i + 1;
            }
            else if (tokens[i].Partner > i && i > name && tokens.Is(sql, i - 1, "AS"u8))
            {
                ReadOnlySpan<byte> text = sql.Slice(tokens[name].Start, tokens[name].Length);
                _columns.TryAdd(SqlTokenReader.NameOf(text).ToArray(), new Column(i));
            }
        }
    }

    // A depth-first search with an explicit stack: the statement isn't validated yet, and may have any number of
    // columns.
    private long SizeOf(ReadOnlySpan<byte> sql, SqlTokens tokens, Column start)
    {
        if (!start.IsVisited)
        {
            Open(start);
        }

        while (_open.TryPeek(out Column? column))
        {
            int end = tokens[column.Opened].Partner;
            if (column.Next == end)
            {
                _open.Pop();
                column.Size = column.Sum;
                column.Chain += Math.Min(ExpressionDepthMax, end - column.Opened - 1);
                if (_open.TryPeek(out Column? dependent))
                {
                    dependent.Add(column.Size, column.Chain);
                }

                continue;
            }

            SqlToken token = tokens[column.Next++];
            ReadOnlySpan<byte> name = SqlTokenReader.NameOf(sql.Slice(token.Start, token.Length));
            if (!_columns.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out Column? other))
            {
                column.Add(1, 0);
            }
            else if (other.IsVisited)
            {
                column.Add(other.Size, other.Chain);
            }
            else
            {
                Open(other);
            }
        }

        return start.Size;
    }

    private void Open(Column column)
    {
        // Stops the recursion for a column that references itself, which is an error in SQLite.
        (column.Size, column.Next) = (1, column.Opened + 1);
        _open.Push(column);
    }

    private sealed class Column(int opened)
    {
        internal int Opened { get; } = opened;

        internal bool IsVisited => Next > 0;

        /// <summary>The number of words with all other columns expanded.</summary>
        internal long Size { get; set; }

        /// <summary>The tokens along the longest chain of columns that begins here.</summary>
        internal long Chain { get; set; }

        /// <summary>The next token of the expression to visit.</summary>
        internal int Next { get; set; }

        /// <summary>The size of the tokens visited so far.</summary>
        internal long Sum { get; private set; }

        internal void Add(long size, long chain) =>
            (Sum, Chain) = (Math.Min(SqlCost.Max, Sum + size), Math.Max(Chain, chain));
    }
}
