namespace Graft.Sqlite;

/// <summary>
/// A changed row that an undo may revert. Unlike an <see cref="UndoRow"/>, it needs no open database.
/// </summary>
/// <param name="Table">The name of the row's table.</param>
/// <param name="Name">See <see cref="UndoRow.Name"/>.</param>
/// <param name="Key">See <see cref="UndoRow.Key"/>.</param>
/// <param name="Changed">The columns that the write changed.</param>
/// <param name="RowId">The rowid after the write; null in a WITHOUT ROWID table.</param>
/// <param name="HasHiddenRowId">Whether <c>VACUUM</c> may change the rowid.</param>
/// <param name="IsRequired">Whether other restored rows depend on this one.</param>
internal sealed record RevertedRow(
    string Table,
    string Name,
    string[] Key,
    string[] Changed,
    long? RowId,
    bool HasHiddenRowId,
    bool IsRequired
)
{
    /// <summary>Whether the log shows all writes to this particular row.</summary>
    /// <remarks>The update hook omits WITHOUT ROWID tables (https://sqlite.org/c3ref/update_hook.html).</remarks>
    internal bool IsTracked(WriteHistory history) =>
        RowId is not null && !(HasHiddenRowId && history.IsVacuumed) && history.Later(Table) is { IsTruncated: false };

    /// <summary>
    /// Whether a client may have stored the changed columns after an entry. For a row that isn't tracked, any later
    /// write that could have done so counts.
    /// </summary>
    internal bool MayBeWrittenAfter(ulong entry, WriteHistory history) =>
        history.Later(Table) is { } later
        && (
            IsTracked(history)
                ? later.Inserted.GetValueOrDefault(RowId!.Value) > entry
                    || (
                        later.Rewrites.GetValueOrDefault(RowId.Value).LastOfClient > entry
                        && (later.Assigns(Changed) || later.AssignsRowId)
                    )
                : later.MayRewrite(Changed)
        );
}
