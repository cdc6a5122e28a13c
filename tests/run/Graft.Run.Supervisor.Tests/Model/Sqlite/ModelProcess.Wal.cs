namespace Graft.Run.Supervisor.Tests;

// A connection in WAL mode, in the order of wal.c.
internal sealed partial class ModelProcess
{
    private const int BackfilledAt = 96;

    // The -shm file, or private memory under exclusive locking.
    private ModelFile _index = new();

    // Under the EXCLUSIVE lock, SQLite skips the locks of the WAL index.
    private bool HasExclusiveLock => LockOn(SqliteLock.Database) == LockKind.Write;

    private int PageSize => ModelFormat.PageSizeOf(_files.Main.Bytes);

    private WalState State => ModelFormat.ReadIndex(_index)!.Value;

    private uint Backfilled
    {
        get => BitConverter.ToUInt32(_index.Read(BackfilledAt, sizeof(uint)));
        set => _index.Write(BackfilledAt, BitConverter.GetBytes(value));
    }

    private IEnumerable<object?> UseWal()
    {
        IsReserved = false;
        yield return Lock(SqliteLock.Database, _isExclusive ? LockKind.Write : LockKind.Read);
        yield return Call(FileOperation.Open, FileRole.Wal);
        _index = new ModelFile();
        if (!_isExclusive && !_hasFailed)
        {
            yield return OpenIndex();
        }

        for (int left = _hasFailed ? 0 : _random.Next(1, 8); left > 0; left--)
        {
            _hasFailed = false;
            if (_random.Next(15) == 0)
            {
                // PRAGMA locking_mode = EXCLUSIVE on a connection that already uses the index.
                yield return Lock(SqliteLock.Database, LockKind.Write);
            }

            yield return RecoverIndex();
            if (!_hasFailed)
            {
                yield return _random.Next(4) == 0 ? Checkpoint(truncates: _random.Next(3) == 0) : CommitToWal();
            }

            _locks.Remove(SqliteLock.Writer);
            _locks.Remove(SqliteLock.Checkpoint);
            _locks.Remove(SqliteLock.Readers);
            yield return null;
        }

        yield return CloseWal();
        _locks.Clear();
        IsReserved = false;
    }

    private IEnumerable<object?> OpenIndex()
    {
        _index = _files.Create(FileRole.Shared);
        if (_files.IsFree(SqliteLock.Connections, LockKind.Write, this))
        {
            _locks[SqliteLock.Connections] = LockKind.Write;
            yield return Call(FileOperation.Truncate, FileRole.Shared, 3);
        }

        // SQLite doesn't wait here, because the first connection could die before it has discarded the old index.
        _hasFailed |= !_files.IsFree(SqliteLock.Connections, LockKind.Read, this);
        yield return Lock(SqliteLock.Connections, LockKind.Read);
    }

    private IEnumerable<object?> LockIndex(SqliteLock range, LockKind kind) =>
        HasExclusiveLock ? [] : Lock(range, kind);

    private IEnumerable<object?> RecoverIndex()
    {
        if (ModelFormat.ReadIndex(_index) is null)
        {
            yield return LockIndex(SqliteLock.Writer, LockKind.Write);
            yield return LockIndex(SqliteLock.Checkpoint, LockKind.Write);
            if (!_hasFailed && ModelFormat.ReadIndex(_index) is null)
            {
                Publish(ModelFormat.Recover(_files[FileRole.Wal], PageSize));
                Backfilled = 0;
            }

            _locks.Remove(SqliteLock.Writer);
            _locks.Remove(SqliteLock.Checkpoint);
        }
    }

    private void Publish(WalState state) =>
        _index.Write(0, [.. ModelFormat.IndexHeader(state), .. ModelFormat.IndexHeader(state)]);

    private bool TryRestart()
    {
        bool isComplete = Backfilled == State.Frames && _files.IsFree(SqliteLock.Readers, LockKind.Write, this);
        if (isComplete)
        {
            Publish(State with { Salt = (ulong)_random.NextInt64(1, long.MaxValue), Frames = 0 });
            Backfilled = 0;
        }

        return isComplete;
    }

    private IEnumerable<object?> CommitToWal()
    {
        yield return LockIndex(SqliteLock.Readers, LockKind.Read);
        yield return LockIndex(SqliteLock.Writer, LockKind.Write);
        if (_hasFailed || ModelFormat.ReadIndex(_index) is null)
        {
            yield break;
        }

        ModelFile wal = _files[FileRole.Wal]!;
        int pageSize = PageSize;
        byte[] before = ModelFormat.Read(_files.Main, wal, State, Backfilled);
        (byte[] after, List<int> changed) = Change(before, pageSize, isWal: true);
        if (State.Frames > 0 && TryRestart())
        {
            yield return null;
        }

        (ulong salt, ulong checksum, uint frame, _) = State;
        if (frame == 0)
        {
            salt = (ulong)_random.NextInt64(1, long.MaxValue);
            checksum = ReadChecksum(ModelFormat.WalHeader(pageSize, salt));
            yield return Call(FileOperation.Write, FileRole.Wal, 0, ModelFormat.WalHeader(pageSize, salt));
        }

        // After a page was rewritten within the transaction, the headers get their checksums at the end. Some builds
        // then repeat the last frame up to a sector boundary. From 3.55 on, a page can precede its header.
        bool isPageFirst = _random.Next(2) == 0;
        int size = after.Length / pageSize;
        bool isRewritten = _random.Next(4) == 0;
        int padding = _random.Next(8) == 0 ? _random.Next(1, 3) : 0;
        List<(long At, byte[] Header)> headers = [];
        _machine.Expect(before, after);
        for (int place = 0; place < changed.Count + padding && !_hasFailed; place++)
        {
            int number = changed[Math.Min(place, changed.Count - 1)];
            byte[] page = after[((number - 1) * pageSize)..(number * pageSize)];
            long at = ModelFormat.FrameAt(++frame, pageSize);
            byte[] header = ModelFormat.FrameHeader(
                number,
                place >= changed.Count - 1 ? size : 0,
                salt,
                page,
                ref checksum
            );
            headers.Add((at, header));
            header = isRewritten && place > 0 && place < changed.Count ? [.. header[..8], .. new byte[16]] : header;
            int split = place >= changed.Count && _random.Next(2) == 0 ? 8 * _random.Next(1, pageSize / 8) : 0;
            (long At, byte[] Bytes)[] writes =
                split > 0 ? [(at, header), (at + 24, page[..split]), (at + 24 + split, page[split..])]
                : isPageFirst ? [(at + 24, page), (at, header)]
                : [(at, header), (at + 24, page)];
            for (int index = 0; index < writes.Length && !_hasFailed; index++)
            {
                yield return Call(FileOperation.Write, FileRole.Wal, writes[index].At, writes[index].Bytes);
            }

            for (int index = 1; isRewritten && !_hasFailed && place == changed.Count - 1 && index <= place; index++)
            {
                yield return Call(FileOperation.Write, FileRole.Wal, headers[index].At, headers[index].Header);
            }
        }

        // SQLite may also fail to extend the index, although the frames are complete.
        if (_hasFailed || _random.Next(30) == 0)
        {
            yield break;
        }

        var state = new WalState(salt, checksum, frame, (uint)size);
        _index.Write(48, ModelFormat.IndexHeader(state));
        yield return null;
        Publish(state);
        if (!_isOutside)
        {
            _machine.Confirm(ModelFormat.Read(_files.Main, wal, state, Backfilled));
        }
    }

    private IEnumerable<object?> Checkpoint(bool truncates)
    {
        yield return LockIndex(SqliteLock.Checkpoint, LockKind.Write);
        yield return LockIndex(SqliteLock.Readers, LockKind.Read);
        if (truncates)
        {
            yield return LockIndex(SqliteLock.Writer, LockKind.Write);
        }

        if (_hasFailed || ModelFormat.ReadIndex(_index) is not { } state)
        {
            _hasFailed = true;
            yield break;
        }

        if (Backfilled < state.Frames)
        {
            int pageSize = PageSize;
            foreach (
                (int number, byte[] page) in ModelFormat.ReadFrames(_files[FileRole.Wal], pageSize, state, Backfilled)
            )
            {
                yield return Call(FileOperation.Write, FileRole.Main, (number - 1L) * pageSize, page);
            }

            if (ModelFormat.ReadIndex(_index) == state)
            {
                yield return Call(FileOperation.Truncate, FileRole.Main, state.Pages * pageSize);
            }

            Backfilled = _hasFailed ? Backfilled : state.Frames;
        }

        if (truncates && !_hasFailed && TryRestart())
        {
            yield return Call(FileOperation.Truncate, FileRole.Wal, 0);
        }
    }

    // The last connection checkpoints and deletes the WAL, and may then leave WAL mode.
    private IEnumerable<object?> CloseWal()
    {
        bool isOpen = _isExclusive ? HasExclusiveLock : LockOn(SqliteLock.Connections) == LockKind.Read;
        if (_hasFailed || !isOpen || !_files.IsFree(SqliteLock.Database, LockKind.Write, this))
        {
            yield break;
        }

        _locks[SqliteLock.Database] = LockKind.Write;
        yield return RecoverIndex();
        yield return Checkpoint(truncates: false);
        if (!_isExclusive)
        {
            yield return Call(FileOperation.Unlink, FileRole.Shared);
            _locks.Remove(SqliteLock.Connections);
        }

        yield return Call(FileOperation.Unlink, FileRole.Wal);
        if (!_hasFailed && _random.Next(4) == 0)
        {
            yield return CommitWithJournal(toWal: false);
        }
    }
}
