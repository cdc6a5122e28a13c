namespace Graft.Sqlite;

/// <summary>Copies a database page by page into a file.</summary>
internal static class DatabaseCopy
{
    private const int PagesPerStep = 256;

    /// <summary>Copies the snapshot that a reader sees.</summary>
    /// <param name="source">
    /// The reader. As long as the reader's transaction is open, concurrent commits do not restart the copy
    /// (docs/internals/statement-replication.md, <i>Snapshots</i>).
    /// </param>
    /// <param name="target">A connection to a separate, empty file.</param>
    /// <param name="cancellation">Checked between steps.</param>
    /// <exception cref="SqliteException">The copy failed.</exception>
    /// <exception cref="OperationCanceledException">The copy was canceled.</exception>
    internal static unsafe void Copy(SqliteConnection source, SqliteConnection target, CancellationToken cancellation)
    {
        target.Execute("PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF");
        SqliteLibrary library = source.Library;
        nint backup;
        fixed (byte* main = "main\0"u8)
        {
            backup = library.BackupInit(target.Handle, main, source.Handle, main);
        }

        if (backup == 0)
        {
            throw target.Failed(library.ExtendedErrorCode(target.Handle));
        }

        int code;
        do
        {
            code = cancellation.IsCancellationRequested
                ? ResultCode.Interrupt
                : library.BackupStep(backup, PagesPerStep);
        } while (code == ResultCode.Ok);
        library.BackupFinish(backup);
        cancellation.ThrowIfCancellationRequested();
        if (code != ResultCode.Done)
        {
            throw new SqliteException(
                code,
                $"The database couldn't be copied: {SqliteLibrary.Text(library.ErrorText(code))}."
            );
        }
    }
}
