using System.Buffers.Binary;

namespace Graft.Run.Supervisor.Tests;

/// <summary>
/// A process with one SQLite connection, which makes the same system calls in the same order as SQLite's pager. It can
/// be killed between any two steps.
/// </summary>
/// <remarks>
/// Each procedure is an iterator. It yields null to let other processes run, or another procedure to call it. After a
/// failure, the procedures return early until the transaction loop clears the error.
/// </remarks>
internal sealed partial class ModelProcess
{
    private const int JournalHeaderSize = 28;

    private readonly ModelMachine _machine;
    private readonly ModelFiles _files;
    private readonly Random _random;
    private readonly bool _isOutside;
    private readonly bool _isExclusive;
    private readonly FileOperation _finalization;
    private readonly Stack<System.Collections.IEnumerator> _procedures = new();
    private readonly Dictionary<SqliteLock, LockKind> _locks = [];
    private ulong _callId;
    private long? _result;
    private bool _isContinued;
    private bool _hasFailed;

    internal ModelProcess(ModelMachine machine, int id, bool isOutside)
    {
        (_machine, _files, _random, Id, _isOutside) = (machine, machine.Files, machine.Random, id, isOutside);
        _isExclusive = _random.Next(5) == 0;

        // DELETE, TRUNCATE or PERSIST. Exclusive locking turns DELETE into PERSIST.
        _finalization = ((FileOperation[])[FileOperation.Write, FileOperation.Truncate, FileOperation.Unlink])[
            _random.Next(_isExclusive ? 2 : 3)
        ];
        _procedures.Push(Run().GetEnumerator());
    }

    internal int Id { get; }

    internal bool IsReserved { get; private set; }

    /// <summary>The bytes of the write that the process is suspended in.</summary>
    internal byte[] Bytes { get; private set; } = [];

    internal LockKind LockOn(SqliteLock range) => _locks.GetValueOrDefault(range, LockKind.None);

    internal bool IsSuspendedIn(ulong call) => call == _callId && _result is null && !_isContinued;

    internal void Complete(long result) => _result = result;

    internal void Continue() => _isContinued = true;

    /// <summary>Takes one step. Returns false if the process has exited.</summary>
    internal bool Step()
    {
        while (_procedures.TryPeek(out System.Collections.IEnumerator? procedure))
        {
            if (!procedure.MoveNext())
            {
                _procedures.Pop();
            }
            else if (procedure.Current is IEnumerable<object?> called)
            {
                _procedures.Push(called.GetEnumerator());
            }
            else
            {
                return true;
            }
        }

        return false;
    }

    private IEnumerable<object?> Run()
    {
        yield return Call(FileOperation.Open, FileRole.Main);
        for (int left = _random.Next(1, 5); left > 0; left--)
        {
            _hasFailed = false;
            yield return BeginRead();
            if (!_hasFailed)
            {
                yield return ModelFormat.IsWal(_files.Main.Bytes)
                    ? UseWal()
                    : CommitWithJournal(toWal: _random.Next(5) == 0);
            }

            if (!_isExclusive || _hasFailed)
            {
                _locks.Clear();
                IsReserved = false;
            }

            yield return null;
        }
    }

    private IEnumerable<object?> Lock(SqliteLock range, LockKind kind)
    {
        for (int tries = 0; !_hasFailed && !_files.IsFree(range, kind, this); tries++)
        {
            _hasFailed = tries > 10;
            yield return null;
        }

        if (!_hasFailed)
        {
            _locks[range] = kind;
        }
    }

    private IEnumerable<object?> Call(FileOperation operation, FileRole role, long at = 0, byte[]? bytes = null)
    {
        if (_hasFailed)
        {
            yield break;
        }

        Bytes = bytes ?? [];
        (_result, _isContinued) = (null, _isOutside);

        // A signal can make the process repeat a call, whatever the response to the first one was.
        for (
            int calls =
                _isOutside ? 0
                : _random.Next(20) == 0 ? 2
                : 1;
            calls > 0;
            calls--
        )
        {
            (_callId, _result, _isContinued) = (_machine.NextCallId(), null, false);
            _machine.Submit(new HeldCall(_callId, Id, operation, role, bytes is null ? 0 : at, bytes?.Length ?? at));
        }

        do
        {
            yield return null;
        } while (_result is null && !_isContinued);

        bool isDiskFull = _isContinued && role == FileRole.Wal && bytes is not null && _random.Next(100) == 0;
        _hasFailed = _result < 0 || isDiskFull;
        if (_isContinued && !isDiskFull)
        {
            Execute(operation, role, at, bytes);
        }
    }

    private void Execute(FileOperation operation, FileRole role, long at, byte[]? bytes)
    {
        switch (operation)
        {
            case FileOperation.Open:
                _files.Create(role);
                break;
            case FileOperation.Write:
                _files[role]!.Write(at, bytes);
                break;
            case FileOperation.Truncate:
                _files[role]!.Truncate(at);
                break;
            case FileOperation.Unlink:
                _files.Remove(role);
                break;
        }
    }

    // Takes the SHARED lock, and rolls back a hot journal.
    private IEnumerable<object?> BeginRead()
    {
        if (LockOn(SqliteLock.Database) == LockKind.None)
        {
            yield return Lock(SqliteLock.Database, LockKind.Read);
        }

        if (!_hasFailed && _files[FileRole.Journal] is { Bytes: [not 0, ..] } && !_files.IsReserved(this))
        {
            yield return Lock(SqliteLock.Database, LockKind.Write);
            yield return Call(FileOperation.Open, FileRole.Journal);
            yield return RollBack();
        }
    }

    private IEnumerable<object?> RollBack()
    {
        if (_hasFailed)
        {
            yield break;
        }

        // The model's journal has the old length, page size and record count, followed by numbered pages.
        byte[] journal = _files[FileRole.Journal]!.Bytes.ToArray();
        if (journal is [not 0, ..])
        {
            int pageSize = BitConverter.ToInt32(journal, 8);
            yield return Call(FileOperation.Truncate, FileRole.Main, BitConverter.ToInt32(journal, 4));
            for (int record = 0; record < BitConverter.ToInt32(journal, 12); record++)
            {
                int at = JournalHeaderSize + (record * (4 + pageSize));
                long offset = (BitConverter.ToInt32(journal, at) - 1L) * pageSize;
                yield return Call(FileOperation.Write, FileRole.Main, offset, journal[(at + 4)..(at + 4 + pageSize)]);
            }
        }

        yield return FinalizeJournal();
    }

    private IEnumerable<object?> FinalizeJournal() =>
        Call(
            _finalization,
            FileRole.Journal,
            0,
            _finalization == FileOperation.Write ? new byte[JournalHeaderSize] : null
        );

    private IEnumerable<object?> CommitWithJournal(bool toWal)
    {
        if (_files.IsReserved(this))
        {
            _hasFailed = true;
            yield break;
        }

        IsReserved = true;
        byte[] before = ModelFormat.Read(_files.Main);
        int oldSize = before.Length == 0 ? _machine.PageSize : ModelFormat.PageSizeOf(before);
        bool isResized = _machine.MayChangePageSize && !ModelFormat.IsWal(before) && _random.Next(15) == 0;
        int pageSize = isResized ? (oldSize == 512 ? 1024 : 512) : oldSize;
        (byte[] after, List<int> changed) = Change(before, pageSize, toWal);
        int[] saved =
        [
            .. Enumerable
                .Range(1, before.Length / oldSize)
                .Where(number => isResized || (changed.Contains(number) && !ModelFormat.IsFreePage(number))),
        ];
        yield return Call(FileOperation.Open, FileRole.Journal);
        yield return Call(FileOperation.Write, FileRole.Journal, 0, new byte[JournalHeaderSize]);
        byte[] records =
        [
            .. saved.SelectMany(number =>
                BitConverter.GetBytes(number).Concat(before[((number - 1) * oldSize)..(number * oldSize)])
            ),
            0,
        ];
        yield return Call(FileOperation.Write, FileRole.Journal, JournalHeaderSize, records);
        yield return Lock(SqliteLock.Database, LockKind.Write);
        byte[] header = [.. ((int[])[1, before.Length, oldSize, saved.Length]).SelectMany(BitConverter.GetBytes)];
        yield return Call(FileOperation.Write, FileRole.Journal, 0, header);
        _machine.Expect(before, after);
        foreach (int number in changed)
        {
            byte[] page = after[((number - 1) * pageSize)..(number * pageSize)];
            yield return Call(FileOperation.Write, FileRole.Main, (number - 1L) * pageSize, page);
            if (_random.Next(40) == 0)
            {
                // The application rolls back after its cache has spilled.
                yield return RollBack();
                yield break;
            }
        }

        yield return FinalizeJournal();
        if (!_hasFailed && _files.Main.Length > after.Length)
        {
            yield return Call(FileOperation.Truncate, FileRole.Main, after.Length);
        }

        if (!_hasFailed && !_isOutside)
        {
            _machine.Confirm(ModelFormat.Read(_files.Main));
        }
    }

    // Returns the database after a transaction, and the pages that the transaction writes.
    private (byte[] After, List<int> Changed) Change(byte[] before, int pageSize, bool isWal)
    {
        int old = pageSize == ModelFormat.PageSizeOf(before) ? before.Length / pageSize : 0;
        int size = _random.Next(3) == 0 ? Math.Max(1, old) : Math.Clamp(old + _random.Next(-3, 5), 1, 40);
        byte[] after = new byte[size * pageSize];
        before.AsSpan(0, Math.Min(old, size) * pageSize).CopyTo(after);
        int count = _random.Next(10) == 0 ? _random.Next(1, 30) : _random.Next(1, 4);
        IEnumerable<int> header = size != old || isWal != ModelFormat.IsWal(before) ? [1] : [];

        // With a rollback journal, SQLite may leave a new freelist page unwritten (PGHDR_DONT_WRITE in pager.c).
        IEnumerable<int> added = Enumerable
            .Range(old + 1, Math.Max(0, size - old))
            .Where(number => isWal || number == size || !ModelFormat.IsFreePage(number));
        List<int> changed =
        [
            .. Enumerable
                .Range(0, count)
                .Select(_ => _random.Next(1, size + 1))
                .Concat(added)
                .Concat(header)
                .Distinct(),
        ];

        // With few distinct contents, a frame often overwrites an identical page.
        long contents = _random.Next(3) == 0 ? 3 : long.MaxValue;
        changed.ForEach(number =>
            ModelFormat.Fill(after.AsSpan((number - 1) * pageSize), (ulong)_random.NextInt64(1, contents))
        );
        ModelFormat.WriteHeader(after, pageSize, isWal);
        return (after, changed);
    }

    private static ulong ReadChecksum(byte[] walHeader) => BinaryPrimitives.ReadUInt64BigEndian(walHeader.AsSpan(24));
}
