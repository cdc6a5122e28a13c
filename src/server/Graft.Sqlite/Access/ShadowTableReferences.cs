using System.Text;

namespace Graft.Sqlite;

/// <summary>The foreign keys, indexes and triggers of a schema that refer to shadow tables of virtual tables.</summary>
/// <remarks>
/// SQLite runs these objects inside the virtual table module's own statements, and the modules aren't designed for
/// that. On the <c>_data</c> table of FTS5, any such object can make a write open a savepoint, for which FTS5 writes to
/// the table again until the stack overflows (fts5SavepointMethod in fts5_main.c). On other shadow tables, such objects
/// can fail in the middle of a merge.
/// </remarks>
internal sealed class ShadowTableReferences
{
    private readonly Dictionary<string, (string Table, string Suffix)> _owners = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _blocked = new(StringComparer.Ordinal);

    private ShadowTableReferences() { }

    /// <summary>The instance for a schema without references to shadow tables.</summary>
    internal static ShadowTableReferences None { get; } = new();

    /// <summary>Whether an enforced foreign key refers to a shadow table.</summary>
    internal bool HasKeys { get; private set; }

    /// <summary>Finds the references to shadow tables in a schema.</summary>
    internal static ShadowTableReferences Find(IReadOnlyList<SchemaObject> objects, bool enforcesKeys)
    {
        var found = new ShadowTableReferences();
        foreach (SchemaObject schemaObject in objects.Where(static schemaObject => schemaObject.IsVirtual))
        {
            string table = NameText.Fold(NameText.Of(schemaObject.Name));
            foreach (string suffix in Modules.ShadowsOf(Encoding.UTF8.GetString(schemaObject.Sql)))
            {
                found._owners[$"{table}_{suffix}"] = (table, suffix);
            }
        }

        if (found._owners.Count == 0)
        {
            return None;
        }

        var tokens = new SqlTokens(isExact: true);
        foreach (SchemaObject schemaObject in objects)
        {
            string table = NameText.Fold(NameText.Of(schemaObject.Table));
            if (schemaObject.Type.AsSpan().SequenceEqual("table"u8))
            {
                if (enforcesKeys)
                {
                    found.AddKeys(table, schemaObject.Sql, tokens);
                }
            }
            else if (schemaObject.Type.AsSpan().SequenceEqual("trigger"u8) || found.IsFullTextData(table))
            {
                found.Block(table, $"the {NameText.Of(schemaObject.Type)} {NameText.Of(schemaObject.Name)}");
            }
        }

        return found;
    }

    /// <summary>The reason to reject a write to a table; null if there is none.</summary>
    internal string? WhyNotWrite(ReadOnlySpan<byte> table) =>
        _blocked.Count == 0 ? null : _blocked.GetValueOrDefault(NameText.Fold(NameText.Of(table)));

    private bool IsFullTextData(string table) => _owners.TryGetValue(table, out var owner) && owner.Suffix == "data";

    private void AddKeys(string table, ReadOnlySpan<byte> sql, SqlTokens tokens)
    {
        tokens.Read(sql);
        for (int at = 0; at + 1 < tokens.Count; at++)
        {
            if (tokens.Is(sql, at, "REFERENCES"u8))
            {
                string parent = TableWrite.NameAt(sql, tokens, at + 1);
                HasKeys |= _owners.ContainsKey(parent);
                string cause = $"the foreign key of the table {table}";
                Block(parent, cause);

                // A dump or a loaded file can give a shadow table any definition, so a shadow table may also be the
                // child of a foreign key.
                Block(table, cause);
            }
        }
    }

    // The shadow tables _content and _rowid are exempt. They have one row for each row of the virtual table, and
    // applications reference them because a foreign key can't reference the virtual table itself. Only the statement
    // that changes the row writes to them.
    private void Block(string shadow, string cause)
    {
        if (_owners.TryGetValue(shadow, out var owner) && owner.Suffix is not ("content" or "rowid"))
        {
            _blocked.TryAdd(
                owner.Table,
                $"the virtual table {owner.Table} can't be changed safely while other objects depend on its internal "
                    + $"table {shadow}; remove {cause}"
            );
        }
    }
}
