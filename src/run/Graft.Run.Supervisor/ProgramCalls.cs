using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// Dispatches the application's intercepted system calls, and handles those that refer to files by descriptor.
/// </summary>
/// <remarks>
/// These checks protect against an application's mistakes and are not a security boundary: the memory that a call
/// refers to can change between the check and the call's execution.
/// </remarks>
internal sealed class ProgramCalls
{
    private const int WorkingDirectory = Linux.WorkingDirectory;

    private readonly CallListener _listener;
    private readonly HeldCalls _held;
    private readonly IGuardedDatabases _databases;
    private readonly CallRefusals _refusals;
    private readonly PathCalls _paths;
    private readonly ProcessCalls _processes;
    private readonly UncoveredDatabases _uncovered;
    private readonly SuperJournals _superJournals;
    private readonly WriteTracker? _tracker;

    // The threads whose last call was the first fsync of a WAL or journal, with the database's path.
    private readonly Dictionary<int, string> _sidecarFlushes = [];

    internal ProgramCalls(
        CallListener listener,
        HeldCalls held,
        IGuardedDatabases databases,
        RunRoots roots,
        RunProcesses processes,
        CallRefusals refusals,
        NodeSocket node,
        WriteTracker? tracker
    )
    {
        _listener = listener;
        _held = held;
        _tracker = tracker;
        _databases = databases;
        _refusals = refusals;
        var files = new OrdinaryFiles(roots, node, tracker);
        LegacyHints = files.Legacy;
        _uncovered = new UncoveredDatabases(roots, refusals);
        _superJournals = new SuperJournals(databases, refusals);
        _paths = new PathCalls(listener, databases, roots, files, refusals, _superJournals, tracker);
        _processes = new ProcessCalls(listener, processes, refusals);
    }

    internal LegacyHints LegacyHints { get; }

    /// <summary>Whether <see cref="RetryDelayed"/> needs to run soon.</summary>
    internal bool HasDelayed => _paths.Delayed.Count > 0;

    /// <summary>Handles the delayed calls again.</summary>
    internal void RetryDelayed()
    {
        for (int left = _paths.Delayed.Count; left > 0; left--)
        {
            Notification call = _paths.Delayed.Dequeue();
            if (_listener.IsHeld(call.Id))
            {
                Handle(call);
            }
        }
    }

    internal void Handle(in Notification call)
    {
        const ulong RemovesDirectory = 0x200;
        const ulong FollowsLink = 0x400;
        const int KeepsSize = 1;
        if (call.Architecture != Notification.ArchitectureX64)
        {
            _refusals.RefuseArchitecture(call);
            return;
        }

        if ((SystemCall)call.Number is SystemCall.Clone or SystemCall.Clone3)
        {
            // These calls change no file, so they don't wait during a pause.
            _held.Clone(call);
            return;
        }

        if (_tracker?.TryHandle(call) == true)
        {
            return;
        }

        _sidecarFlushes.Remove(call.Process, out string? sidecarOf);
        int first = unchecked((int)call.Argument0);
        int third = unchecked((int)call.Argument2);
        switch ((SystemCall)call.Number)
        {
            case SystemCall.Write
            or SystemCall.WriteAt
            or SystemCall.WriteVector
            or SystemCall.WriteVectorAt
            or SystemCall.WriteVectorAt2:
                Write(call, first);
                break;
            case SystemCall.Flush or SystemCall.FlushData when sidecarOf is not null && IsDirectoryOf(call, sidecarOf):
                // SQLite fsyncs the directory right after a new sidecar (unixSync in os_unix.c). That sidecar needn't
                // survive a power loss either, and the fsync would add a disk flush and a round to the commit.
                _listener.Finish(call.Id, 0);
                break;
            case SystemCall.Flush or SystemCall.FlushData:
                Flush(call, first);
                break;
            case SystemCall.FlushRange or SystemCall.FlushMemory or SystemCall.FlushAll or SystemCall.FlushFileSystem:
                Sync(call);
                break;
            case SystemCall.FileTruncate:
                Truncate(call, first);
                break;
            case SystemCall.CopyFileRange:
                ChangeDirectly(call, third, "copy_file_range");
                break;
            case SystemCall.Allocate when (unchecked((int)call.Argument1) & ~KeepsSize) != 0:
                ChangeDirectly(call, first, "fallocate");
                break;
            case SystemCall.Map:
                Map(call, unchecked((int)call.Argument4));
                break;
            case SystemCall.Open or SystemCall.OpenAt or SystemCall.OpenAt2 or SystemCall.Create:
                _paths.Open(call);
                break;
            case SystemCall.Truncate:
                _paths.Truncate(call);
                break;
            case SystemCall.Unlink:
                _paths.Unlink(call, WorkingDirectory, call.Argument0);
                break;
            case SystemCall.UnlinkAt when (call.Argument2 & RemovesDirectory) == 0:
                _paths.Unlink(call, first, call.Argument1);
                break;
            case SystemCall.UnlinkAt:
                _paths.RemoveDirectory(call, first, call.Argument1);
                break;
            case SystemCall.RemoveDirectory:
                _paths.RemoveDirectory(call, WorkingDirectory, call.Argument0);
                break;
            case SystemCall.Rename:
                _paths.Rename(call, (WorkingDirectory, call.Argument0), (WorkingDirectory, call.Argument1), 0);
                break;
            case SystemCall.RenameAt:
                _paths.Rename(call, (first, call.Argument1), (third, call.Argument3), 0);
                break;
            case SystemCall.RenameAt2:
                _paths.Rename(call, (first, call.Argument1), (third, call.Argument3), call.Argument4);
                break;
            case SystemCall.Link:
                _paths.Link(call, (WorkingDirectory, call.Argument0), (WorkingDirectory, call.Argument1), false);
                break;
            case SystemCall.LinkAt:
                _paths.Link(
                    call,
                    (first, call.Argument1),
                    (third, call.Argument3),
                    (call.Argument4 & FollowsLink) != 0
                );
                break;
            case SystemCall.Execute:
                _processes.Execute(call);
                break;
            case SystemCall.ProcessControl:
                _processes.DisableDumps(call);
                break;
            default:
                _listener.Continue(call.Id);
                break;
        }
    }

    private void Write(in Notification call, int descriptor)
    {
        const ulong AppendFlag = 0x10;
        if (!TryFind(call, descriptor, out int database, out FileRole role))
        {
            return;
        }

        // The guard executes some writes through its own descriptors, and the kernel must reject this one.
        if (ProcessFolder.IsReadOnly(call.Process, descriptor))
        {
            _listener.Continue(call.Id);
            return;
        }

        var kind = (SystemCall)call.Number;
        bool isVector = kind is not (SystemCall.Write or SystemCall.WriteAt);
        int vectors = isVector ? unchecked((int)call.Argument2) : 0;
        long length = isVector
            ? _listener.MeasureVectors(call.Process, call.Argument1, vectors)
            : (long)Math.Min(call.Argument2, int.MaxValue);

        // Some SQLite builds seek and then write. With pwritev2, an offset of -1 selects the file position.
        long offset = unchecked((long)call.Argument3);
        bool movesPosition =
            kind is SystemCall.Write or SystemCall.WriteVector || (kind == SystemCall.WriteVectorAt2 && offset == -1);
        if (
            (kind == SystemCall.WriteVectorAt2 && (call.Argument5 & AppendFlag) != 0)
            || (movesPosition && !ProcessFolder.TryReadPosition(call.Process, descriptor, out offset, out _))
        )
        {
            offset = -1;
        }

        if (length is > 0 and <= int.MaxValue && offset >= 0 && offset <= long.MaxValue - length)
        {
            _databases.Handle(
                database,
                new HeldCall(call.Id, call.Process, FileOperation.Write, role, offset, length, call.Argument1, vectors)
            );
        }
        else if (length == 0 || !_databases.IsPromoted(database))
        {
            _listener.Continue(call.Id);
        }
        else
        {
            _refusals.RefuseChange(call, _databases.PathOf(database), "a write of unknown position or length");
        }
    }

    private void Flush(in Notification call, int descriptor)
    {
        if (
            TryExamine(call, descriptor, out FileStatus file)
            && _databases.TryFind(file.Identity, out int database, out FileRole role)
            && _databases.IsPromoted(database)
        )
        {
            if (role is FileRole.Wal or FileRole.Journal && _held.TakeFirstSync(call.Process, descriptor))
            {
                _sidecarFlushes[call.Process] = _databases.PathOf(database);
            }

            _databases.Handle(database, new HeldCall(call.Id, call.Process, FileOperation.Flush, role));
            return;
        }

        if (!_superJournals.TryRefuseSync(call, file))
        {
            Sync(call);
        }
    }

    private void Sync(in Notification call)
    {
        if (_tracker?.TryHoldSync(call) != true)
        {
            _listener.Continue(call.Id);
        }
    }

    private static bool IsDirectoryOf(in Notification call, string database) =>
        ProcessFolder.TryExamine(call.Process, unchecked((int)call.Argument0), out FileStatus file)
        && file.Kind == FileKind.Directory
        && file.Identity == DatabasePath.Examine(Encoding.UTF8.GetBytes(Path.GetDirectoryName(database)!)).Identity;

    private void Truncate(in Notification call, int descriptor)
    {
        int database = 0;
        FileRole role = default;
        bool isPromoted =
            ProcessFolder.TryExamine(call.Process, descriptor, out FileStatus file)
            && _databases.TryFind(file.Identity, out database, out role)
            && _databases.IsPromoted(database);
        long length = unchecked((long)call.Argument1);
        if (length < 0)
        {
            _listener.Finish(call.Id, Linux.Invalid);
        }
        else if (isPromoted || TryFind(call, descriptor, out database, out role))
        {
            // SQLite empties a main file only in a rollback. libuv's uv__fs_copyfile and .NET's FileMode.Create
            // truncate after the open, instead of passing O_TRUNC.
            if (
                length == 0
                && role == FileRole.Main
                && _databases.IsPromoted(database)
                && !_databases.IsInUse(database)
                && ProcessFolder.TryReadPosition(call.Process, descriptor, out _, out int flags)
                && (flags & (Linux.WriteOnly | Linux.ReadWrite)) != 0
            )
            {
                _paths.Overwrite(call, database, flags);
                return;
            }

            _databases.Handle(
                database,
                new HeldCall(call.Id, call.Process, FileOperation.Truncate, role, Length: length)
            );
        }
    }

    // These calls change a file with data that the supervisor can't read beforehand. SQLite needs none of them.
    private void ChangeDirectly(in Notification call, int descriptor, string method)
    {
        if (TryFind(call, descriptor, out int database, out _))
        {
            Decide(call, database, isRefused: _databases.IsPromoted(database), method);
        }
    }

    // Some SQLite builds write pages through a mapping (PRAGMA mmap_size), and use ordinary writes if they get none
    // (unixRemapfile in os_unix.c). They map a file for their first read, which precedes a candidate's promotion.
    private void Map(in Notification call, int descriptor)
    {
        const ulong Writable = 2;
        if (TryFind(call, descriptor, out int database, out FileRole role))
        {
            bool isRefused =
                role != FileRole.Shared
                && (call.Argument2 & Writable) != 0
                && (_databases.IsPromoted(database) || _databases.IsInUse(database));
            Decide(call, database, isRefused, "mmap");
        }
    }

    private void Decide(in Notification call, int database, bool isRefused, string method)
    {
        if (isRefused)
        {
            _refusals.RefuseChange(call, _databases.PathOf(database), method);
        }
        else
        {
            _listener.Continue(call.Id);
        }
    }

    private bool TryExamine(in Notification call, int descriptor, out FileStatus file)
    {
        if (_tracker?.Examined is { } known && known.Descriptor == descriptor)
        {
            file = known.Status;
            return true;
        }

        return ProcessFolder.TryExamine(call.Process, descriptor, out file);
    }

    // Finds the database of a descriptor. If there is none, this method responds to the call and returns false.
    private bool TryFind(in Notification call, int descriptor, out int database, out FileRole role)
    {
        bool isVisible = TryExamine(call, descriptor, out FileStatus file);

        // A hidden process may have inherited a database's descriptor. Only its locks distinguish that from a socket.
        bool mayBeDatabase = !isVisible && Linux.Error != Linux.NoEntry && _databases.HasWriteLock(call.Process);
        if (isVisible && _databases.TryFind(file.Identity, out database, out role))
        {
            return true;
        }

        (database, role) = (0, default);
        if (mayBeDatabase && _listener.IsHeld(call.Id))
        {
            _refusals.RefuseHidden(call, Linux.InputOutput);
        }
        else if (!_uncovered.TryRefuse(call, file))
        {
            _listener.Continue(call.Id);
        }

        return false;
    }
}
