using System.Text;

namespace Graft.Sqlite;

/// <summary>Finds the tables whose foreign keys a schema change can have broken.</summary>
internal static class RedefinedKeys
{
    // With more names, searching each definition for them takes longer than asking SQLite for its foreign keys.
    private const int SearchedNamesMax = 16;

    /// <summary>Returns the tables with a foreign key from or to a table that was altered or redefined.</summary>
    /// <returns>Null if a virtual table differs, because its module can write to other tables.</returns>
    internal static List<string>? FindTables(
        SqliteConnection connection,
        IReadOnlyList<SchemaObject> before,
        IReadOnlyList<SchemaObject> after,
        IEnumerable<string> altered
    )
    {
        List<SchemaObject> differences = SchemaObject.Differences(before, after);
        if (differences.Exists(static each => each.IsVirtual))
        {
            return null;
        }

        // A parent key needs a unique index. SQLite normalizes the first words of a definition
        // (https://sqlite.org/schematab.html).
        HashSet<string> changed = differences
            .Where(static each => each.IsRelation || each.Sql.AsSpan().StartsWith("CREATE UNIQUE "u8))
            .Select(static each => NameText.Fold(NameText.Of(each.Table)))
            .Concat(altered)
            .ToHashSet(StringComparer.Ordinal);

        // Quoting can change the spelling of a name with other characters.
        byte[][]? searched =
            changed.Count <= SearchedNamesMax && changed.All(IsPlain)
                ? [.. changed.Select(static name => Encoding.ASCII.GetBytes(name))]
                : null;
        var tables = new List<string>();
        using SqliteStatement parents = connection.Prepare(
            "SELECT \"table\" FROM temp.pragma_foreign_key_list(?1, 'main')"
        );
        foreach (SchemaObject table in after)
        {
            if (table.IsRelation && (searched is null || MentionsAny(table.Sql, searched)))
            {
                parents.BindText(1, table.Name);
                bool isAffected = false;
                while (!isAffected && parents.StepOrThrow())
                {
                    isAffected =
                        changed.Contains(table.FoldedName)
                        || changed.Contains(NameText.Fold(NameText.Of(parents.Bytes(0))));
                }

                parents.Reset();
                if (isAffected)
                {
                    tables.Add(NameText.Of(table.Name));
                }
            }
        }

        return tables;
    }

    private static bool IsPlain(string name) =>
        name.Length > 0 && name.All(static each => char.IsAsciiLetterOrDigit(each) || each == '_');

    private static bool MentionsAny(ReadOnlySpan<byte> sql, byte[][] names)
    {
        foreach (byte[] name in names)
        {
            if (SqlText.Contains(sql, name))
            {
                return true;
            }
        }

        return false;
    }
}
