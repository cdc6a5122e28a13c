namespace Graft.Sqlite;

/// <summary>A table to be written to a dump.</summary>
/// <remarks>All strings are raw (<see cref="RawText"/>).</remarks>
/// <param name="Name">The unquoted name.</param>
/// <param name="Sql">The SQL that creates the table.</param>
/// <param name="Virtual">The details of a virtual table; null for an ordinary table.</param>
internal sealed record DumpedTable(string Name, string Sql, VirtualTable? Virtual)
{
    internal string Quoted => TableShape.Quoted(Name);

    /// <summary>The shadow tables of a virtual table, which are readable without its module.</summary>
    internal List<DumpedTable> Storage { get; } = [];

    /// <summary>Reads the user's tables in creation order, excluding shadow tables.</summary>
    internal static List<DumpedTable> ReadAll(SqliteConnection connection)
    {
        var tables = new List<DumpedTable>();
        using SqliteStatement read = RawText.Prepare(
            connection,
            """
            SELECT name, sql FROM sqlite_master
            WHERE type='table' AND name NOT LIKE 'sqlite\_%' ESCAPE '\' AND name NOT LIKE '\_graft\_%' ESCAPE '\'
            ORDER BY rowid
            """
        );
        while (read.StepOrThrow())
        {
            string sql = RawText.Of(read, 1);
            tables.Add(new DumpedTable(RawText.Of(read, 0), sql, VirtualTable.Read(sql)));
        }

        Dictionary<string, DumpedTable> owners = tables
            .Where(static table => table.Virtual is not null)
            .ToDictionary(static table => RawText.Key(table.Name), StringComparer.Ordinal);
        var shadows = new HashSet<DumpedTable>();
        foreach (DumpedTable table in tables.Where(static table => table.Virtual is null))
        {
            string name = RawText.Key(table.Name);
            int end = name.LastIndexOf('_');
            if (
                end > 0
                && owners.TryGetValue(name[..end], out DumpedTable? owner)
                && owner.Virtual!.HasShadowTable(name[(end + 1)..], table.Sql)
            )
            {
                owner.Storage.Add(table);
                shadows.Add(table);
            }
        }

        tables.RemoveAll(shadows.Contains);
        foreach (DumpedTable owner in tables.FindAll(static table => table.Virtual is { IsOfExtension: true }))
        {
            var names = Modules
                .ShadowsOf(owner.Sql)
                .Select(suffix => RawText.Key($"{owner.Name}_{suffix}"))
                .ToHashSet(StringComparer.Ordinal);
            owner.Storage.AddRange(
                tables.Where(table => table.Virtual is null && names.Contains(RawText.Key(table.Name)))
            );
            tables.RemoveAll(owner.Storage.Contains);
        }

        return tables;
    }

    /// <summary>
    /// Sorts parent tables before their children, with virtual tables last, so that a cluster that enforces foreign
    /// keys accepts a dump in several parts. In a cycle, one table has to come before its parent.
    /// </summary>
    internal static List<DumpedTable> ParentsFirst(SqliteConnection connection, List<DumpedTable> tables)
    {
        Dictionary<string, DumpedTable> unvisited = tables.ToDictionary(
            static table => RawText.Key(table.Name),
            StringComparer.Ordinal
        );
        var ordered = new List<DumpedTable>();
        var open = new Stack<(DumpedTable Table, Queue<string> Parents)>();
        foreach (DumpedTable table in tables)
        {
            Visit(RawText.Key(table.Name));
            while (open.TryPeek(out (DumpedTable Table, Queue<string> Parents) top))
            {
                if (top.Parents.TryDequeue(out string? parent))
                {
                    Visit(parent);
                }
                else
                {
                    ordered.Add(open.Pop().Table);
                }
            }
        }

        return [.. ordered.OrderBy(static table => table.Virtual is not null)];

        void Visit(string key)
        {
            if (!unvisited.Remove(key, out DumpedTable? table))
            {
                return;
            }

            var parents = new Queue<string>();
            open.Push((table, parents));
            if (table.Virtual is { } index)
            {
                parents.Enqueue(RawText.Key(index.Content ?? ""));
                return;
            }

            using SqliteStatement keys = RawText.Prepare(connection, $"PRAGMA main.foreign_key_list({table.Quoted})");
            while (keys.StepOrThrow())
            {
                parents.Enqueue(RawText.Key(RawText.Of(keys, 2)));
            }
        }
    }
}
