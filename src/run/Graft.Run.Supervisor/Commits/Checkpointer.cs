namespace Graft.Run.Supervisor;

/// <summary>
/// Copies the ledger's base from the WAL to the main file, so that a plain copy of that file is complete. SQLite isn't
/// notified, and later writes the same bytes again.
/// </summary>
internal sealed class Checkpointer(IDatabaseFiles files, MainFile main, WalReader wal, CommitLedger ledger)
{
    // Limits how long one step delays readers and the other databases.
    private const int StepBytes = 4 << 20;

    private ulong _salt;
    private uint _frames;

    /// <summary>Whether the main file may lack frames of the ledger's base.</summary>
    internal bool HasWork => ledger.Base.Frames > Copied;

    private uint Copied => _salt == ledger.Base.Salt ? _frames : 0;

    /// <summary>Forgets which frames were copied, because another process has modified the main file.</summary>
    internal void Forget() => _frames = 0;

    /// <summary>
    /// Copies some frames, unless a transaction or checkpoint is in progress. The base must be the committed state.
    /// </summary>
    /// <returns>False if nothing was copied.</returns>
    internal bool TryStep()
    {
        if (!wal.IsIndexLive)
        {
            // Without locks to check, a connection could be reading an older snapshot.
            return files.FindLock(SqliteLock.Database) == LockKind.None && !files.IsWalOpen && TryCopy(StepBytes);
        }

        bool isCopied = false;
        if (files.TryLock(SqliteLock.Checkpoint))
        {
            if (files.TryLock(SqliteLock.Readers))
            {
                isCopied =
                    files.FindLock(SqliteLock.Database) != LockKind.Write
                    && wal.TryReadIndex(out WalState now, out _)
                    && now.HasFramesOf(ledger.Base)
                    && wal.TryMarkBackfillAttempt(now.Frames)
                    && TryCopy(StepBytes);
                files.Unlock(SqliteLock.Readers);
            }

            files.Unlock(SqliteLock.Checkpoint);
        }

        return isCopied;
    }

    /// <summary>
    /// Copies all frames and deletes the WAL and its index, as SQLite's last connection does. The caller must hold the
    /// EXCLUSIVE lock, and the base must be the committed state.
    /// </summary>
    internal bool TryFinish()
    {
        WalState state = ledger.Base;
        if (state.Frames > 0 && (!TryCopy(long.MaxValue) || main.Truncate((long)state.Pages * wal.PageSize) != 0))
        {
            return false;
        }

        if (!TryDelete(FileRole.Shared) || !TryDelete(FileRole.Wal))
        {
            return false;
        }

        ledger.OnWalReset();
        return true;
    }

    private bool TryDelete(FileRole role) => !files.Refresh(role) || files.Delete(role) == 0;

    private bool TryCopy(long bytesMax)
    {
        WalState state = ledger.Base;
        (_frames, _salt) = (Copied, state.Salt);
        wal.Index(state);
        byte[] page = new byte[wal.PageSize];
        for (long bytes = 0; _frames < state.Frames && bytes < bytesMax; _frames++)
        {
            uint number = wal.ReadHeader(_frames + 1).Page;
            if (number <= state.Pages && wal.FindFrame(number) == _frames + 1)
            {
                wal.ReadPage(_frames + 1, page);
                bytes += page.Length;
                if (main.Write((number - 1L) * page.Length, page) != 0)
                {
                    return false;
                }
            }
        }

        return true;
    }
}
