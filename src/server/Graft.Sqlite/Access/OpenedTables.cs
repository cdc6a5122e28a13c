namespace Graft.Sqlite;

/// <summary>The tables that a compiled statement opens, including those opened by triggers.</summary>
/// <remarks>
/// SQLite does not report all of these tables to the authorizer. It omits a table that is copied whole
/// (<c>xferOptimization</c> in insert.c), and the columns that <c>USING</c> and <c>NATURAL</c> compare
/// (<c>sqlite3ProcessJoin</c> in select.c).
/// </remarks>
internal sealed class OpenedTables
{
    // Columns of EXPLAIN's output. The operands of an opcode that opens a table are the cursor, the root page and the
    // database (https://sqlite.org/opcode.html).
    private const int Operation = 1;
    private const int FirstOperand = 2;
    private const int SecondOperand = 3;
    private const int Database = 4;
    private const int Flags = 6;

    // For a table that the statement itself creates, the root page is not known yet and the operand names a register
    // (OPFLAG_P2ISREG in sqliteInt.h).
    private const int IsRegister = 0x10;

    // Zero-based index of the rootpage column in the schema table.
    private const int RootPageColumn = 3;
    private const int SchemaPage = 1;
    private const int TemporaryDatabase = 1;

    private readonly SortedSet<string> _read = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _written = new(StringComparer.Ordinal);

    private OpenedTables() { }

    /// <summary>The tables that are opened for reading, directly or through an index, sorted by folded name.</summary>
    internal IReadOnlyCollection<string> Read => _read;

    /// <summary>The tables that are opened for writing, directly or through an index, sorted by folded name.</summary>
    internal IReadOnlyCollection<string> Written => _written;

    /// <summary>Whether one of Graft's internal tables is opened, for reading or writing.</summary>
    internal bool HasOwn { get; private set; }

    /// <summary>One of the <see cref="DiscardedTables"/> that the statement uses, or null.</summary>
    internal string? Discarded { get; private set; }

    /// <summary>
    /// Whether the statement reads root page numbers, which differ between nodes, from the schema table. When SQLite
    /// reports such a read, the authorizer makes the column read as NULL.
    /// </summary>
    internal bool ReadsRootPages { get; private set; }

    /// <summary>Finds the tables that a statement opens.</summary>
    /// <param name="connection">The connection on which the statement was prepared.</param>
    /// <param name="sql">A single statement, without a leading EXPLAIN.</param>
    /// <param name="names">The schema that the statement is compiled against.</param>
    /// <param name="opened">The tables; null if SQLite rejects the statement.</param>
    /// <returns>The SQLite result code.</returns>
    internal static int TryFind(
        SqliteConnection connection,
        ReadOnlySpan<byte> sql,
        SchemaNames names,
        out OpenedTables? opened
    )
    {
        // Skip leading semicolons, which are not valid after EXPLAIN.
        var tokens = new SqlTokens();
        tokens.Read(sql);
        opened = null;
        int code = connection.TryPrepare(
            [.. "EXPLAIN "u8, .. sql[tokens[0].Start..]],
            keep: false,
            out SqliteStatement? explained,
            out _
        );
        using (explained)
        {
            if (code != ResultCode.Ok)
            {
                return code;
            }

            var read = new HashSet<long>();
            var written = new HashSet<long>();
            var ofSchema = new HashSet<long>();
            var temporary = new SortedSet<long>();
            var found = new OpenedTables();
            for (code = explained!.Step(); code == ResultCode.Row; code = explained.Step())
            {
                ReadOnlySpan<byte> operation = explained.Bytes(Operation);
                long cursor = explained.Integer(FirstOperand);
                bool isRead = operation.SequenceEqual("OpenRead"u8) || operation.SequenceEqual("ReopenIdx"u8);
                if (names.Discarded.Count > 0 && TemporaryPageOf(explained, operation, isRead) is { } root)
                {
                    temporary.Add(root);
                }

                if (isRead || operation.StartsWith("Open"u8))
                {
                    bool isStored =
                        (isRead || operation.SequenceEqual("OpenWrite"u8))
                        && explained.Integer(Database) == 0
                        && (explained.Integer(Flags) & IsRegister) == 0;
                    long page = isStored ? explained.Integer(SecondOperand) : 0;
                    _ = isStored && (isRead ? read : written).Add(page);
                    _ = isRead && page == SchemaPage ? ofSchema.Add(cursor) : ofSchema.Remove(cursor);
                }
                else if (ofSchema.Count > 0)
                {
                    found.ReadsRootPages |=
                        operation.SequenceEqual("Column"u8)
                            ? ofSchema.Contains(cursor) && explained.Integer(SecondOperand) == RootPageColumn
                        : operation.SequenceEqual("RowData"u8) ? ofSchema.Contains(cursor)
                        : operation.SequenceEqual("RowCell"u8) && ofSchema.Contains(explained.Integer(SecondOperand));
                }
            }

            if (code != ResultCode.Done)
            {
                return code;
            }

            found._read.UnionWith(read.Select(names.TableAt));
            found._written.UnionWith(written.Select(names.TableAt));
            found.HasOwn = read.Concat(written).Any(page => OwnNames.IsOurs(names.TableAt(page)));
            found.Discarded = temporary
                .Select(page => DiscardedTables.TableAt(connection, page))
                .FirstOrDefault(table => table is not null && names.Discarded.Contains(table, StringComparer.Ordinal));
            opened = found;
            return ResultCode.Ok;
        }
    }

    // A DELETE without WHERE may clear its table without opening it.
    private static long? TemporaryPageOf(SqliteStatement explained, ReadOnlySpan<byte> operation, bool isRead)
    {
        if (operation.SequenceEqual("Clear"u8))
        {
            return explained.Integer(SecondOperand) == TemporaryDatabase ? explained.Integer(FirstOperand) : null;
        }

        return
            (isRead || operation.SequenceEqual("OpenWrite"u8))
            && explained.Integer(Database) == TemporaryDatabase
            && (explained.Integer(Flags) & IsRegister) == 0
            ? explained.Integer(SecondOperand)
            : null;
    }
}
