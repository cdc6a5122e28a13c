namespace Graft.Sqlite;

/// <summary>
/// Flushes the WAL, and discards the database after a failed fsync or corruption
/// (docs/internals/statement-replication.md, J4 and J6).
/// </summary>
/// <param name="files">The database's directory.</param>
/// <param name="corruptionCheck">Checks the current file.</param>
/// <param name="writer">Returns the VFS of the current writer connection.</param>
internal sealed class DurabilityGuard(Generations files, CorruptionCheck corruptionCheck, Func<SqliteVfs> writer)
{
    internal bool IsDiscarded { get; private set; }

    /// <summary>
    /// Fsyncs the WAL. Never retries a failed fsync: the retry would succeed although the first attempt dropped the
    /// data.
    /// </summary>
    internal void FlushWal()
    {
        int code = writer().FlushFailed ? ResultCode.InputOutputFlush : writer().FlushWal();
        if (code != ResultCode.Ok)
        {
            throw new SqliteException(code, $"Could not fsync the WAL (SQLite error code {code}).");
        }
    }

    /// <summary>
    /// Runs work, and discards the database after a failed fsync or corruption. Commits and checkpoints also fsync, and
    /// do not always report a failure.
    /// </summary>
    internal void Run(Action work)
    {
        if (IsDiscarded)
        {
            throw new SqliteException(
                ResultCode.InputOutputFlush,
                "The database was discarded after an earlier failure."
            );
        }

        ThrowIfCorrupt();
        try
        {
            work();
        }
        catch (SqliteException exception) when (CorruptionCheck.IsCorruption(exception) && !writer().FlushFailed)
        {
            try
            {
                // The corruption may already be known.
                ThrowIfCorrupt();
                corruptionCheck.Check();
                ThrowIfCorrupt();
            }
            catch (SqliteException corruption)
            {
                throw new SqliteException(corruption.Code, corruption.Message, exception)
                {
                    Statement = exception.Statement,
                };
            }

            throw;
        }
        finally
        {
            if (writer().FlushFailed && !IsDiscarded)
            {
                Discard(ResultCode.InputOutputFlush, "fsync failed, so the contents on disk are unknown");
            }
        }
    }

    /// <summary>Discards a file that is known to be corrupt. Called before each write.</summary>
    internal void ThrowIfCorrupt()
    {
        if (corruptionCheck.Find() is { } corruption)
        {
            Discard(ResultCode.Corrupt, $"the file is corrupt ({corruption}). Check this machine's disk and memory");
        }
    }

    private void Discard(int code, string reason)
    {
        IsDiscarded = true;
        files.Fail();
        throw new SqliteException(
            code,
            $"The database '{files.Current}' was discarded: {reason}. The file has been renamed. "
                + "The node restores the latest snapshot and replays the log from there."
        );
    }
}
