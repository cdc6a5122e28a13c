namespace Graft.Sqlite;

/// <summary>Keeps rows from being restored to a reused rowid through a column that has no foreign key.</summary>
/// <remarks>Only the name suggests that such a column is a reference, so its value is never changed.</remarks>
internal sealed class UndeclaredReferences(UndoDatabase database, List<UndoForeignKey> keys, List<ComparedTable> tables)
{
    internal void Protect()
    {
        ComparedTable[] parents =
        [
            .. tables.Where(static table =>
                table is { IsComparable: true, Before: { IsKeyedByRowId: true, HasHiddenRowId: false } }
                && table.Rows.Values.Any(static row => row.IsDeleted)
            ),
        ];
        foreach (ComparedTable child in tables.Where(static table => table.IsComparable && table.Restored.Any()))
        {
            IEnumerable<string> declared = keys.Where(key => key.Child == RawText.Key(child.Name))
                .SelectMany(static key => key.From);
            foreach (string column in child.Columns.Except(declared, StringComparer.Ordinal))
            {
                if (
                    column != child.Before.RowId
                    && child.Restored.Any(row => row.Changes([column]))
                    && tables.Exists(table => table.Before.IsKeyedByRowId && MayReference(child, column, table))
                )
                {
                    child.Assumptions.Add(
                        $"no later write replaced a row that {child.Name}.{child.Before.NameOf(column)} references "
                            + "without a foreign key"
                    );
                }

                foreach (ComparedTable parent in parents.Where(parent => MayReference(child, column, parent)))
                {
                    Protect(child, column, parent);
                }
            }
        }
    }

    // Matches "user" with "users" and "app_user", and "category" with "categories".
    private static bool IsNameOf(string stem, ComparedTable table) =>
        stem.Length > 0
        && Array.Exists([stem, $"{stem}s", $"{stem}es", $"{stem[..^1]}ies"], name =>
            table.Name.Replace("_", "", StringComparison.Ordinal).Equals(name, StringComparison.OrdinalIgnoreCase)
            || table.Name.EndsWith($"_{name}", StringComparison.OrdinalIgnoreCase)
        );

    private bool MayReference(ComparedTable child, string column, ComparedTable parent)
    {
        string name = child.Before.NameOf(column);
        bool hasSuffix = name.EndsWith("id", StringComparison.OrdinalIgnoreCase);
        string stem = (hasSuffix ? name[..^2] : name).Replace("_", "", StringComparison.Ordinal);
        if (child == parent)
        {
            return column != child.Before.RowId
                && (stem.Equals("parent", StringComparison.OrdinalIgnoreCase) || (hasSuffix && IsNameOf(stem, parent)));
        }

        // A name such as owner_id can reference any table. A name such as "paid" references none.
        bool isId = hasSuffix && stem.Length > 0 && (name[^3] == '_' || (name[^2] == 'I' && char.IsLower(name[^3])));
        return IsNameOf(stem, parent) || (isId && !tables.Exists(table => IsNameOf(stem, table)));
    }

    private void Protect(ComparedTable child, string column, ComparedTable parent)
    {
        string reason =
            $"its column {child.Before.NameOf(column)} has no foreign key, and may reference a row of {parent.Name} "
            + "that doesn't get its rowid back";
        string query =
            $"SELECT p.{parent.Before.RowId},{string.Join(',', child.Identity.Select(static c => $"c.{c}"))} "
            + $"FROM {child.Before.From} AS c CROSS JOIN {parent.Before.From} AS p ON "
            + $"p.{parent.Before.RowId}=c.{column}";
        foreach (string[] found in database.Literals(query))
        {
            if (
                parent.Rows.GetValueOrDefault(parent.NameOf(found[..1])) is not { IsDeleted: true } owner
                || child.Rows.GetValueOrDefault(child.NameOf(found[1..])) is not { Action: UndoAction.Restore } row
                || !row.Changes([column])
                || row == owner
            )
            {
                continue;
            }

            if (owner.SourceOf(parent.Before.RowId!) is { MustMove: true } or { EarlierRowId: not null })
            {
                row.Skip(reason);
                continue;
            }

            // A concurrent insert that takes the rowid now fails the script.
            owner.SourceOf(parent.Before.RowId!)?.MayMove = false;
            row.DependOn(owner, reason);
        }
    }
}
