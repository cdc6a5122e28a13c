using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The temporary tables, views and triggers of a writer connection (docs/internals/sqlite-effects.md, "Temporary
/// objects").
/// </summary>
/// <param name="vfs">The connection's VFS; null for SQLite's default.</param>
/// <param name="isAllowed">Whether the connection runs under effects replication.</param>
/// <param name="recent">The node's recent temporary names; null if there is no node.</param>
internal sealed class TemporarySchema(SqliteVfs? vfs, bool isAllowed, RecentTemporaryNames? recent)
{
    /// <summary>The maximum size of all temporary tables and indexes of a request or transaction.</summary>
    internal const long BytesMax = 2L << 30;

    private readonly SortedSet<string> _unusedCopies = new(StringComparer.Ordinal);

    // The tables that a statement has used. Rows that are added to them later don't count as an unused copy.
    private readonly HashSet<string> _read = new(StringComparer.Ordinal);

    // The triggers that were created since SQLite last compiled a temporary trigger into a statement.
    private readonly HashSet<string> _newTriggers = new(StringComparer.Ordinal);

    /// <summary>Whether clients may create temporary objects.</summary>
    internal bool IsAllowed { get; } = isAllowed;

    /// <summary>The node's recent temporary names; null if there is no node or no object is allowed.</summary>
    internal RecentTemporaryNames? Recent { get; } = isAllowed ? recent : null;

    /// <summary>
    /// Whether the connection may have written to the temporary schema. Such a connection must be closed after its
    /// request or transaction, because SQLite can't drop every temporary table (<c>temp.sqlite_sequence</c>).
    /// </summary>
    internal bool IsUsed { get; private set; }

    /// <summary>The objects as of the last <see cref="Reload"/>.</summary>
    internal IReadOnlyList<SchemaObject> Objects { get; private set; } = [];

    /// <summary>The request's first error since it tried to create a temporary object.</summary>
    internal (int Code, string Message)? Failure { get; set; }

    /// <summary>The table whose rows <c>ALTER COLUMN</c> is moving through the temporary schema, if any.</summary>
    internal string? RebuiltTable
    {
        get;
        set => (field, RebuildKeepsRowIds) = (value, value is not null);
    }

    /// <summary>Whether a rebuild is running that leaves every row with its rowid.</summary>
    internal bool RebuildKeepsRowIds { get; set; }

    /// <summary>A table that received a copy of stored rows, and that no statement has used; null if none.</summary>
    internal string? UnusedCopy => _unusedCopies.Min;

    /// <summary>A new trigger on a stored table or view that no statement could have fired; null if none.</summary>
    internal string? UnusedTrigger =>
        _newTriggers.Count == 0
            ? null
            : Objects
                .Where(each =>
                    each.Type.AsSpan().SequenceEqual("trigger"u8) && !Has(NameText.Fold(NameText.Of(each.Table)))
                )
                .Select(static each => each.FoldedName)
                .FirstOrDefault(_newTriggers.Contains);

    /// <summary>Whether a temporary object of this name would hide one that Graft's own SQL uses.</summary>
    internal static bool IsReserved(ReadOnlySpan<byte> name) =>
        OwnNames.IsOurs(name) || OwnNames.BeginsWith(name, "pragma_"u8);

    internal void MarkUsed()
    {
        IsUsed = true;
        vfs?.LimitsTemporaryDatabase = true;
    }

    /// <summary>Called when a request or transaction begins or restarts.</summary>
    internal void Begin()
    {
        Failure = null;
        _newTriggers.Clear();
        if (IsUsed)
        {
            _unusedCopies.Clear();
            _read.Clear();
        }
    }

    /// <summary>Tracks the creation and use of triggers, given the arguments of an authorizer callback.</summary>
    /// <remarks>SQLite names the trigger in each callback for its body (codeRowTrigger in trigger.c).</remarks>
    internal void RecordAction(bool createsTrigger, ReadOnlySpan<byte> first, ReadOnlySpan<byte> within)
    {
        if (IsAllowed && createsTrigger)
        {
            _newTriggers.Add(NameText.Fold(NameText.Of(first)));
        }
        else if (_newTriggers.Count > 0 && !within.IsEmpty)
        {
            // A request may create a trigger for each kind of change, and then make only one kind.
            string name = NameText.Fold(NameText.Of(within));
            if (Objects.Any(each => !each.IsRelation && each.FoldedName == name))
            {
                _newTriggers.Clear();
            }
        }
    }

    /// <summary>Reads the objects after a schema change.</summary>
    internal void Reload(SqliteConnection connection)
    {
        if (IsUsed)
        {
            Objects = SchemaObject.ReadTemporary(connection);
            _unusedCopies.RemoveWhere(name => !Has(name));
            _read.RemoveWhere(name => !Has(name));
        }
    }

    /// <summary>Whether a temporary table or view has this case-folded name.</summary>
    internal bool Has(string name) => Objects.Any(each => each.IsRelation && each.FoldedName == name);

    /// <summary>
    /// Returns the name of an object that hides a virtual table or a shadow table, which Graft tracks by name alone.
    /// </summary>
    internal string? FindHiddenVirtualTable(IReadOnlyList<SchemaObject> stored) =>
        Objects.Count == 0
            ? null
            : stored
                .Where(static each => each.IsVirtual)
                .SelectMany(static table =>
                    Modules
                        .ShadowsOf(Encoding.UTF8.GetString(table.Sql))
                        .Select(suffix => $"{table.FoldedName}_{suffix}")
                        .Prepend(table.FoldedName)
                )
                .FirstOrDefault(Has);

    /// <summary>Tracks copies of stored rows after a statement has succeeded.</summary>
    /// <remarks>
    /// This reads the SQL text, because SQLite doesn't report a table that is copied whole to the authorizer, and a
    /// cached statement isn't authorized again.
    /// </remarks>
    /// <param name="sql">The statement.</param>
    /// <param name="writesOnlyTemporary">Whether the statement writes temporary objects and nothing else.</param>
    /// <param name="stored">The objects of the main schema.</param>
    internal void RecordStatement(ReadOnlySpan<byte> sql, bool writesOnlyTemporary, IReadOnlyList<SchemaObject> stored)
    {
        var tokens = new SqlTokens(isExact: true);
        if (writesOnlyTemporary)
        {
            tokens.Read(sql);
            if (IsMaintenance(sql, tokens))
            {
                return;
            }
        }

        // A statement that writes to the main schema has no tokens here, and therefore no target.
        SqlWords? words = null;
        (string? target, bool fills) = FindTarget(sql, tokens);
        bool readsCopy = false;
        foreach (string name in Objects.Where(static each => each.IsRelation).Select(static each => each.FoldedName))
        {
            if (!_read.Contains(name) && (words ??= new SqlWords(sql)).Has(name) && name != target)
            {
                _read.Add(name);
                readsCopy |= _unusedCopies.Remove(name);
            }
        }

        if (target is null || _read.Contains(target))
        {
            return;
        }

        words ??= new SqlWords(sql);
        if (words.Has("returning"))
        {
            _read.Add(target);
            _unusedCopies.Remove(target);
        }
        else if (
            fills
            && words.Has("select")
            && (readsCopy || (words.Has("from") && stored.Any(each => each.IsRelation && words.Has(each.FoldedName))))
            && !IsInViewOrTrigger(target)
        )
        {
            _unusedCopies.Add(target);
        }
    }

    // These statements name a table without using its rows.
    private static bool IsMaintenance(ReadOnlySpan<byte> sql, SqlTokens tokens) =>
        tokens.Is(sql, 0, "ALTER"u8)
        || tokens.Is(sql, 0, "ANALYZE"u8)
        || tokens.Is(sql, 0, "REINDEX"u8)
        || (tokens.Is(sql, 0, "CREATE"u8) && tokens.Is(sql, tokens.Is(sql, 1, "UNIQUE"u8) ? 2 : 1, "INDEX"u8));

    // Returns the table that a statement writes, and whether the statement adds rows.
    private static (string? Name, bool Fills) FindTarget(ReadOnlySpan<byte> sql, SqlTokens tokens)
    {
        if (tokens.Is(sql, 0, "CREATE"u8))
        {
            bool isTable = tokens.Is(sql, 1, "TABLE"u8) || tokens.Is(sql, 2, "TABLE"u8);
            return (isTable ? TemporaryStatements.CreatedName(sql) : null, isTable);
        }

        for (int at = 0; at < tokens.Count; at++)
        {
            bool fills = tokens.Is(sql, at, "INTO"u8);
            int name =
                fills ? at + 1
                : tokens.Is(sql, at, "DELETE"u8) ? at + 2
                : tokens.Is(sql, at, "UPDATE"u8) ? at + (tokens.Is(sql, at + 1, "OR"u8) ? 3 : 1)
                : tokens.Count;
            name += tokens.Is(sql, name + 1, "."u8) ? 2 : 0;
            if (name < tokens.Count)
            {
                ReadOnlySpan<byte> token = sql.Slice(tokens[name].Start, tokens[name].Length);
                return (NameText.Fold(NameText.Of(SqlTokenReader.NameOf(token))), fills);
            }
        }

        return default;
    }

    // A statement can read such a table without naming it.
    private bool IsInViewOrTrigger(string table) =>
        Objects.Any(each =>
            (each.Type.AsSpan().SequenceEqual("view"u8) || each.Type.AsSpan().SequenceEqual("trigger"u8))
            && new SqlWords(each.Sql).Has(table)
        );
}
