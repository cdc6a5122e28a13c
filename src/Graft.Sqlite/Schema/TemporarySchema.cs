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

    /// <summary>Whether clients may create temporary objects.</summary>
    internal bool IsAllowed { get; } = isAllowed;

    internal RecentTemporaryNames? Recent { get; } = recent;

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

    /// <summary>A table that received a copy of stored rows, which no statement has used since; null if none.</summary>
    internal string? UnusedCopy => _unusedCopies.Min;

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
        if (IsUsed)
        {
            _unusedCopies.Clear();
        }
    }

    /// <summary>Reads the objects after a schema change.</summary>
    internal void Reload(SqliteConnection connection)
    {
        if (IsUsed)
        {
            Objects = SchemaObject.ReadTemporary(connection);
            _unusedCopies.RemoveWhere(name => !Has(name));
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
        if (writesOnlyTemporary ? !SqlText.Contains(sql, "select"u8) : _unusedCopies.Count == 0)
        {
            return;
        }

        var words = new SqlWords(sql);
        string? target = writesOnlyTemporary ? FindTarget(sql) : null;
        bool readsCopy = _unusedCopies.RemoveWhere(name => name != target && words.Has(name)) > 0;
        if (
            target is not null
            && (readsCopy || (words.Has("from") && stored.Any(each => each.IsRelation && words.Has(each.FoldedName))))
        )
        {
            _unusedCopies.Add(target);
        }
    }

    // Returns the table that CREATE TABLE or INSERT fills.
    private static string? FindTarget(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        if (tokens.Is(sql, 0, "CREATE"u8))
        {
            bool isTable = tokens.Is(sql, 1, "TABLE"u8) || tokens.Is(sql, 2, "TABLE"u8);
            return isTable ? TemporaryStatements.CreatedName(sql) : null;
        }

        for (int at = 0; at + 1 < tokens.Count; at++)
        {
            if (tokens.Is(sql, at, "INTO"u8))
            {
                SqlToken name = tokens[tokens.Is(sql, at + 2, "."u8) ? at + 3 : at + 1];
                return NameText.Fold(NameText.Of(SqlTokenReader.NameOf(sql.Slice(name.Start, name.Length))));
            }
        }

        return null;
    }
}
