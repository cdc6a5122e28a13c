namespace Graft.Sqlite;

/// <content>Stores the row changes of an execution (docs/internals/row-changes.md).</content>
internal sealed partial class OverlayExecutor
{
    /// <summary>
    /// Whether to abandon large row changes, if the execution repeats a logged one. If null, the free disk space
    /// decides.
    /// </summary>
    internal bool? AbandonsChanges { get; set; }

    private void StoreChanges(WriterSession session, ExecutionId id, in AppliedAt at)
    {
        if (session.Capture is { } capture)
        {
            if (AbandonsChanges == true)
            {
                capture.AbandonIfLarge();
            }

            // No client allocates rowids in the table of changes.
            session.Hooks.OpenIds = null;
            capture.End(id, at, _deltas.RowIds, AbandonsChanges is null ? Host.Space : null);
            session.Hooks.OpenIds = _deltas.RowIds;
        }
    }

    // Rowids identify the rows of a table without a key, so subscribers must reload a table that VACUUM has renumbered.
    private void ResetRenumbered(
        WriterSession session,
        List<(byte[] Table, string? Range)> before,
        ExecutionId id,
        in AppliedAt at
    )
    {
        session.Begin();
        session.Capture!.ResetRenumbered(before);
        StoreChanges(session, id, at);
        session.Commit();
    }

    // A loaded database keeps the retention, and starts a new table of changes with a reset.
    private void RestartChanges(WriterSession replaced, in AppliedAt at)
    {
        if (ChangeTable.ReadRetention(replaced.Connection) is null)
        {
            return;
        }

        long newest = 0;
        try
        {
            newest = replaced.Capture?.Table.Newest.Position ?? 0;
        }
        catch (SqliteException damage) when (IsDamage(damage) && !FindFileFailure().SawFailure)
        {
            // A load is the remedy for damage. Subscribers whose positions are too high get an error instead.
        }

        using ConnectionFactory factory = Files.Open(Host.Engine);
        using SqliteConnection loaded = factory.OpenSuccessor(Files.Replacement.Path);
        loaded.Execute("PRAGMA synchronous=OFF");
        ChangeTable.Create(loaded, newest, at, isReset: true);
    }
}
