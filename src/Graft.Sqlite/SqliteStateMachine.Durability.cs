namespace Graft.Sqlite;

/// <content>Flushes the database, and reacts to a full disk, failed flushes and corruption.</content>
public sealed partial class SqliteStateMachine
{
    // After a VACUUM, the file and the WAL shrink only at the next checkpoint. If space is tight, checkpoint
    // immediately.
    private void CheckDiskSpace()
    {
        if (_space is not { } space)
        {
            return;
        }

        // Reading IsShort refreshes the cached values if they are stale.
        _ = space.IsShort;
        if (space.IsTight)
        {
            if (Database.Batch.TakeVacuumed())
            {
                Database.Session.Connection.Execute("PRAGMA wal_checkpoint(TRUNCATE)");
                Volatile.Write(ref _hasFreedSpace, true);
            }

            using SqliteStatement free = Database.Session.Connection.Prepare("PRAGMA freelist_count");
            space.SetReusable(free.StepOrThrow() ? free.Integer(0) * PageBytes : 0);
        }
    }

    // Never retry a failed fsync: the retry would succeed although the first attempt dropped the data.
    private void FlushWal()
    {
        int code = Factory.Writer.FlushFailed ? ResultCode.InputOutputFlush : Factory.Writer.FlushWal();
        if (code != ResultCode.Ok)
        {
            throw new SqliteException(code, $"Could not fsync the WAL (SQLite error code {code}).");
        }
    }

    // Runs work, and discards the database after a failed fsync or corruption. Commits and checkpoints also fsync, and
    // do not always report a failure.
    private void GuardFlushes(Action work)
    {
        if (_isDiscarded)
        {
            throw new SqliteException(
                ResultCode.InputOutputFlush,
                "The database was discarded after an earlier failure. Restart the node."
            );
        }

        ThrowIfCorrupt();
        try
        {
            work();
        }
        catch (SqliteException exception) when (CorruptionCheck.IsCorruption(exception) && !Factory.Writer.FlushFailed)
        {
            try
            {
                // The corruption may already be known.
                ThrowIfCorrupt();
                _corruption.Check();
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
            if (Factory.Writer.FlushFailed && !_isDiscarded)
            {
                Discard(ResultCode.InputOutputFlush, "fsync failed, so the contents on disk are unknown");
            }
        }
    }

    // Returns whether the whole WAL was checkpointed. An active reader can make the checkpoint partial, which is not a
    // failure but does not guarantee durability.
    private bool Checkpoint()
    {
        using SqliteStatement checkpoint = Database.Session.Connection.Prepare("PRAGMA wal_checkpoint(PASSIVE)");
        return checkpoint.StepOrThrow() && checkpoint.Integer(1) == checkpoint.Integer(2);
    }

    private SqliteConnection OpenToCheck()
    {
        StateFile state = State;
        return state.Factory.OpenReader(state.Path);
    }

    // A corrupt file is discarded at the next write.
    private void ThrowIfCorrupt()
    {
        if (_corruption.Find() is { } corruption)
        {
            Discard(ResultCode.Corrupt, $"the file is corrupt ({corruption}). Check this machine's disk and memory");
        }
    }

    private void Discard(int code, string reason)
    {
        _isDiscarded = true;
        Files.Fail();
        throw new SqliteException(
            code,
            $"The database '{Files.Current}' was discarded: {reason}. The file has been renamed. "
                + "On the next start, the node restores the latest snapshot and replays the log from there."
        );
    }
}
