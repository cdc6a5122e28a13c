using Graft.Sqlite;

namespace Graft.Cli;

/// <content>Takes back the undo of rows that a client wrote between the plan and the script.</content>
internal static partial class ArchiveUndo
{
    // Returns the table and description of each corrected row. The plan names the rows that remain reverted.
    private static async Task<List<(string Table, string Outcome)>> CorrectAsync(
        Invocation run,
        Connection connection,
        UndoRequest request,
        UndoPlan plan,
        string sql,
        CancellationToken cancellation
    )
    {
        List<RevertedRow> rewritten = plan.FindRewritten(request.History);
        if (rewritten.Count == 0)
        {
            return [];
        }

        try
        {
            await Backup.FetchAsync(
                run,
                connection,
                request.Current,
                replaces: true,
                isStale: false,
                cancellation,
                isDraft: true,
                extensions: request.Extensions
            );
            Dictionary<RevertedRow, string> corrected;
            await using (FileStream script = File.Create(sql, 1 << 16))
            {
                corrected = UndoCorrection.Plan(request, rewritten, script, cancellation);
            }

            if (corrected.Count > 0)
            {
                await DatabaseUpload.SendAsync(run, connection, sql, "the correction", cancellation);
            }

            return plan.RecordCorrection(rewritten, corrected);
        }
        catch (Exception exception) when (exception is FailureException or DatabaseFileException or IOException)
        {
            // The undo itself was applied, so its outcome must still be reported.
            run.Warn($"failed to keep the writes during the undo: {exception.Message}");
            return plan.RecordCorrection(rewritten, new Dictionary<RevertedRow, string>());
        }
    }
}
