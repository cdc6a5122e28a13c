namespace Graft.Sqlite;

/// <summary>A row that the write deleted or changed. To save memory, its values are read when needed.</summary>
/// <param name="table">The row's table.</param>
/// <param name="key">The literals of <see cref="ComparedTable.Identity"/> before the write.</param>
/// <param name="isDeleted">Whether the write deleted the row instead of changing it.</param>
internal sealed class UndoRow(ComparedTable table, string[] key, bool isDeleted)
{
    private List<(UndoRow Row, string Reason)>? _dependents;

    internal ComparedTable Table => table;

    internal string[] Key => key;

    internal bool IsDeleted => isDeleted;

    /// <summary>The key as <c>id=5</c>, which names the row in the plan and in the journal.</summary>
    internal string Name => table.NameOf(key);

    internal UndoAction Action { get; set; }

    internal string? Reason { get; private set; }

    /// <summary>The columns that the write changed; empty for a deleted row.</summary>
    internal string[] Changed { get; set; } = [];

    /// <summary>The references to other rows of the undo, one for each column of a foreign key.</summary>
    internal (string Column, UndoRow? Parent, string ParentColumn)[] References { get; set; } = [];

    /// <summary>
    /// Whether the write may have deleted the row and inserted another one, which got its rowid. If the log shows that
    /// it did, the row also counts as deleted.
    /// </summary>
    internal bool MayBeReplaced { get; set; }

    /// <summary>Whether the row is inserted with a rowid that isn't its key, and that nothing can reference.</summary>
    internal bool HasSpareRowId => isDeleted && table.Before.HasHiddenRowId && !table.Before.IsKeyedByRowId;

    /// <summary>Whether the row must keep its rowid, because some reference could not follow a new one.</summary>
    internal bool IsPinned { get; set; }

    /// <summary>Whether the script assigns a new rowid if the old one is in use when the script runs.</summary>
    internal bool MayMove { get; set; }

    /// <summary>Whether the row is known to need a new rowid.</summary>
    internal bool MustMove { get; set; }

    /// <summary>The rowid that an earlier undo assigned.</summary>
    internal long? EarlierRowId { get; set; }

    /// <summary>
    /// Whether other statements depend on this update. A concurrent write to the row then fails the script, instead of
    /// causing the row to be skipped.
    /// </summary>
    internal bool IsRequired { get; set; }

    /// <summary>Conditions on the current database that must still hold when the script runs.</summary>
    internal string[] Preconditions { get; set; } = [];

    /// <summary>Whether the write deleted the row or changed one of the columns.</summary>
    internal bool Changes(string[] columns) => isDeleted || Changed.Intersect(columns, StringComparer.Ordinal).Any();

    /// <summary>Adds a precondition, and skips the row if the condition is false already.</summary>
    internal void Demand(string condition, bool isTrue, string reason)
    {
        Preconditions = [.. Preconditions, condition];
        if (!isTrue)
        {
            // Under another parent, the old values belong to another row.
            Action = Action == UndoAction.Present ? UndoAction.Restore : Action;
            Skip(reason);
        }
    }

    /// <summary>Records that this row can be restored only together with another.</summary>
    internal void DependOn(UndoRow other, string reason)
    {
        if (other.Action == UndoAction.Skip)
        {
            Skip(reason);
        }
        else
        {
            (other._dependents ??= []).Add((this, reason));
        }
    }

    /// <summary>Skips this row and all rows that depend on it.</summary>
    internal void Skip(string reason)
    {
        var pending = new Queue<(UndoRow Row, string Reason)>([(this, reason)]);
        while (pending.TryDequeue(out (UndoRow Row, string Reason) next))
        {
            if (next.Row.Action == UndoAction.Restore)
            {
                (next.Row.Action, next.Row.Reason) = (UndoAction.Skip, next.Reason);
                next.Row._dependents?.ForEach(pending.Enqueue);
            }
        }
    }

    /// <summary>Returns the deleted rows whose rowid a column holds; null stands for any other source.</summary>
    internal HashSet<UndoRow?> SourcesOf(string column)
    {
        var sources = new HashSet<UndoRow?>();
        var seen = new HashSet<(UndoRow, string)>();
        var pending = new Stack<(UndoRow? Row, string Column)>([(this, column)]);
        while (pending.TryPop(out (UndoRow? Row, string Column) next))
        {
            if (next.Row is not { } row)
            {
                sources.Add(null);
            }
            else if (seen.Add((row, next.Column)))
            {
                int count = pending.Count;
                foreach ((string from, UndoRow? parent, string to) in row.References)
                {
                    if (from == next.Column)
                    {
                        pending.Push((parent, to));
                    }
                }

                if (pending.Count == count)
                {
                    TableVersion before = row.Table.Before;
                    sources.Add(row.IsDeleted && before.IsKeyedByRowId && next.Column == before.RowId ? row : null);
                }
            }
        }

        return sources;
    }

    /// <summary>
    /// Returns the deleted row whose rowid the column holds, directly or through foreign keys. Null unless that row is
    /// the value's only source.
    /// </summary>
    internal UndoRow? SourceOf(string column) =>
        Array.Exists(References, reference => reference.Column == column)
            ? SourcesOf(column) is { Count: 1 } sources
                ? sources.First()
                : null
            : isDeleted && table.Before.IsKeyedByRowId && column == table.Before.RowId
                ? this
                : null;
}
