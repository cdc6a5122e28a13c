using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>Answers the planner's questions about one table from the <see cref="WriteHistory"/>.</summary>
internal sealed class RowEvidence(UndoDatabase database, ComparedTable table, WriteHistory history, UndoJournal journal)
{
    /// <summary>The reason for skipping a changed row whose later writes the hooks don't report.</summary>
    internal const string UntraceableWrite =
        "a later write may have stored the same values again, and the log doesn't show in which rows";

    private readonly TableHistory? _write = history.OfWrite(table.Name);
    private readonly TableHistory? _later = history.Later(table.Name);
    private HashSet<long>? _renumbered;

    /// <summary>Why the current table may not be the one that the write changed; null if nothing suggests so.</summary>
    internal string? Replacement =>
        history.IsLoaded ? "the database was replaced by a load or a restore"
        : _later?.Creations.All(history.IsUndo) == false ? "the table was dropped or renamed later, and created again"
        : history.Unobserved;

    /// <summary>Whether all that the write did to the table is known.</summary>
    internal bool CoversWrite => _write is { IsTruncated: false };

    /// <summary>Whether any statement of the write can change a key.</summary>
    internal bool MayAssignKeys => _write?.Assigns(table.Before.Key) == true;

    /// <summary>Whether the write may have given one row the key that another row had.</summary>
    internal bool MayHaveExchangedKeys =>
        MayAssignKeys
        && table.Before.IsKeyedByRowId
        && (
            table.Rows.Values.Any(static row => row.IsDeleted)
            || _write!.Updated.Any(rowId => RowIdIn(table.Before, [Literal(rowId)]) is null)
        );

    /// <summary>Whether a column was dropped or renamed, so that a column with its name is another one.</summary>
    internal bool IsLost(string column) =>
        _later?.LostColumns.Contains(column) == true
        || (_write?.LostColumns.Contains(column) == true && table.After?.Has(column) == true);

    /// <summary>Whether the write deleted the row with this rowid, and inserted one that got the rowid.</summary>
    /// <remarks>
    /// The authorizer reports a REPLACE only as an insert, so only <see cref="IsInsertedByWrite"/> detects it.
    /// </remarks>
    internal bool IsReplacedByWrite(string[] key) =>
        table.Before.IsKeyedByRowId
        && _write is not null
        && (_write.Creations.Count > 0 || (_write.HasDeletes && _write.Inserted.ContainsKey(IntegerOf(key[0])!.Value)));

    /// <summary>Whether the write inserted the row that had this key afterwards.</summary>
    internal bool IsInsertedByWrite(string[] key) =>
        _write is { Inserted.Count: > 0 }
        && RowIdIn(table.After!, key) is { } rowId
        && _write.Inserted.ContainsKey(rowId);

    /// <summary>Describes a changed row, so that later entries can be checked for writes to it.</summary>
    internal RevertedRow Track(UndoRow row) =>
        new(
            table.Name,
            row.Name,
            row.Key,
            row.Changed,
            RowIdIn(table.After!, row.Key),
            table.Before.HasHiddenRowId,
            row.IsRequired
        );

    /// <summary>Returns why a changed row is skipped although it still has the values of the write, or null.</summary>
    internal string? FindRewrite(UndoRow row)
    {
        if (_later is not { IsWritten: true } || Track(row) is var tracked && !tracked.MayBeWrittenAfter(0, history))
        {
            return null;
        }

        if (!tracked.IsTracked(history))
        {
            return UntraceableWrite;
        }

        // The hooks also report a script that was rolled back, and only the journal shows whether there was one.
        bool isUndone =
            history.UndoCount == journal.RunsSinceWrite
            && _later.Rewrites.GetValueOrDefault(tracked.RowId!.Value) is { Count: 0, LastOfClient: > 0 };
        return isUndone ? null : "it was modified by a later write";
    }

    /// <summary>Whether the write may have updated the row that had this key afterwards.</summary>
    internal bool MayBeUpdatedByWrite(string[] key) =>
        !CoversWrite || RowIdIn(table.After!, key) is not { } rowId || _write!.Updated.Contains(rowId);

    /// <summary>Whether an entry after the write, and up to a given one, inserted a row with this rowid.</summary>
    internal bool IsInsertedBy(string[] key, ulong entry) =>
        table.Before.IsKeyedByRowId
        && _later is not null
        && _later.Inserted.TryGetValue(IntegerOf(key[0])!.Value, out ulong first)
        && first <= entry;

    /// <summary>Decides the identity of a row, and adds an assumption to the plan if the log doesn't.</summary>
    internal RowIdentity Identify(string[] key)
    {
        RowIdentity identity = Find(key);
        if (identity == RowIdentity.Unknown && history.IsComplete)
        {
            table.Assumptions.Add(
                table.Before.IsKeyedByRowId
                    ? $"a row of {table.Name} with the same rowid and similar values is the same row"
                    : $"a row of {table.Name} with the same key is the same row"
            );
        }

        return identity;
    }

    /// <summary>Decides the identity of a parent row.</summary>
    /// <remarks>A key that the application chose names the same owner even in a newer row.</remarks>
    internal RowIdentity IdentifyParent(string[] key)
    {
        if (IsReplacedByWrite(key))
        {
            table.Assumptions.Add(
                $"a row of {table.Name} that the write inserted again with the same values or unique text "
                    + "is the same row"
            );
        }

        RowIdentity identity = Identify(key);
        if (identity != RowIdentity.Different || table.Before.IsKeyedByRowId)
        {
            return identity;
        }

        table.Assumptions.Add($"a row of {table.Name} with the same key is the same row");
        return RowIdentity.Unknown;
    }

    private RowIdentity Find(string[] key)
    {
        if (Replacement is not null)
        {
            return RowIdentity.Different;
        }

        if (
            _later is null
            || (history.IsVacuumed && table.Before.HasHiddenRowId)
            || RowIdIn(table.After!, key) is not { } rowId
            || RowIdIn(table.Now!, key) is not { } current
        )
        {
            return RowIdentity.Unknown;
        }

        _renumbered ??= journal.NewRowIdsIn(table.Name);
        if (current != rowId || _later.Inserted.ContainsKey(rowId))
        {
            return RowIdentity.Different;
        }

        // An update can move another row to the rowid, and an undo can restore another row there.
        return
            history.IsComplete
            && !_later.IsTruncated
            && !_later.Updated.Contains(rowId)
            && !_renumbered.Contains(rowId)
            && !journal.HasRestoredOlderRows(table.Name)
            ? RowIdentity.Same
            : RowIdentity.Unknown;
    }

    private long? RowIdIn(TableVersion version, string[] key) =>
        version.RowId is null
            ? null
            : database.Integer($"SELECT {version.RowId} FROM {version.From} WHERE {table.HasKey(key)}");
}
