namespace Graft.Run.Supervisor;

/// <summary>
/// Follows the application's changes to ordinary files in the replicated directories, and holds its calls for pauses,
/// syncs and back-pressure (docs/internals/file-writes.md).
/// </summary>
internal sealed class WriteTracker : IDisposable
{
    private readonly CallListener _listener;
    private readonly HeldCalls _opener;
    private readonly IGuardedDatabases _databases;
    private readonly RunRoots _roots;
    private readonly NodeSocket _node;
    private readonly RunningCalls _running;
    private readonly WrittenFiles _files;
    private readonly SyncedFiles _synced;
    private readonly RootMounts _mounts;
    private readonly WriteStepper _stepper;
    private readonly Predicate<ulong> _isHeld;
    private readonly HeldSyncs _syncs;
    private readonly QuietPeriods _quiet;
    private readonly SynchronousWrites _synchronous;
    private readonly UntracedWrites _untraced;
    private readonly WritePacer _pacer;
    private readonly PacedWrites _writes;
    private readonly ProgramPause _pause;
    private readonly IncomingFiles _incoming;
    private readonly WatchedAddresses _addresses;
    private readonly FileWatches _watches = new();
    private readonly CallerPath _path = new();
    private readonly Queue<Notification> _held = [];

    // The held syncs that the kernel needn't execute.
    private readonly HashSet<ulong> _skipped = [];
    private bool _hasSandbox;

    internal WriteTracker(
        CallListener listener,
        HeldCalls opener,
        IGuardedDatabases databases,
        RunRoots roots,
        ThreadStops stops,
        WriteStepper stepper,
        NodeSocket node,
        Action<string> report
    )
    {
        (_listener, _opener, _databases, _roots, _node) = (listener, opener, databases, roots, node);
        _running = new RunningCalls(stops);
        _files = new WrittenFiles(_running, roots, _watches);
        (_stepper, _isHeld) = (stepper, listener.IsHeld);
        _addresses = new WatchedAddresses(stepper.Injector);
        _mounts = new RootMounts(roots);
        _synced = new SyncedFiles(
            _files,
            new MappingSearch(_files, _running, _mounts),
            databases,
            roots,
            _mounts,
            node,
            report
        );
        _syncs = new HeldSyncs(() => node.SendBarrier(BarrierKind.Sync), RespondToSync, TimeProvider.System);
        _quiet = new QuietPeriods(_running, _files, _watches, node);
        _untraced = new UntracedWrites(listener, _files, _syncs);
        _synchronous = new SynchronousWrites(listener, stops, stepper, _untraced, _synced, report);
        _pacer = new WritePacer(() => node.SendBarrier(BarrierKind.Writers), TimeProvider.System);
        _writes = new PacedWrites(listener, _running, _pacer);
        _incoming = new IncomingFiles(roots, node);
        _pause = new ProgramPause(_running, stops, databases, roots, node);
    }

    /// <summary>The calls that were held, and must now be handled again.</summary>
    internal Queue<Notification> Released { get; } = [];

    /// <summary>The file that <see cref="TryHandle"/> has examined for the current call, if any.</summary>
    internal (int Descriptor, FileStatus Status)? Examined { get; private set; }

    /// <summary>How soon <see cref="Poll"/> must run.</summary>
    internal int PollMilliseconds =>
        _pause.HasRequests || _untraced.HasWaiting ? 1
        : _watches.IsEmpty ? int.MaxValue
        : FileWatches.PollMilliseconds;

    public void Dispose()
    {
        _watches.Dispose();
        _mounts.Dispose();
    }

    /// <summary>Replies to the node's requests whose calls have ended, and reads the queued events.</summary>
    internal void Poll()
    {
        if (_pause.HasRequests)
        {
            _pause.Poll(_held.Concat(_syncs.Calls));
        }

        if (_untraced.HasWaiting && !_pause.IsPaused)
        {
            _quiet.End();
            _untraced.Poll();
        }

        _syncs.Poll(_isHeld);
        _watches.Poll();
        _synchronous.WarnIfSlowed();
    }

    /// <summary>Handles a message from the node.</summary>
    internal void Handle(in MessageHeader message)
    {
        switch ((NodeMessage)message.Kind)
        {
            case NodeMessage.Settle:
                _pause.Settle(message.Number);
                break;
            case NodeMessage.Pause:
                _pause.Pause();
                _pause.Settle(message.Number);
                break;
            case NodeMessage.Resume:
                Resume();
                break;
            case NodeMessage.WatchQuiet:
                _quiet.Enable();
                break;
            case NodeMessage.TakeWritten:
                _node.SendReply(message.Number, _files.Take(_node.LastRequest, out ComparisonCause cause), cause);
                break;
            case NodeMessage.Decision when _syncs.Decide(message.Number, message.Flags == MessageHeader.Yes):
                break;
            case NodeMessage.Decision when _incoming.TryRelease(message.Number, out Notification call):
                _held.Enqueue(call);
                Release();
                break;
            case NodeMessage.Decision when _pacer.Decide(message.Number):
                Release();
                break;
        }
    }

    internal void Resume()
    {
        _pause.Resume();
        Release();
    }

    /// <summary>Examines every call first. Returns true if the call was answered or is being held.</summary>
    internal bool TryHandle(in Notification call)
    {
        Examined = null;
        _quiet.End();
        _running.OnCall(call);
        if ((SystemCall)call.Number == SystemCall.GetDescriptor)
        {
            _synchronous.Transfer(call);
            return true;
        }

        if ((SystemCall)call.Number is SystemCall.SendMessage or SystemCall.SendMessages)
        {
            _synchronous.Send(call);
            return true;
        }

        if (_pause.IsPaused && MayChangeFile(call))
        {
            _held.Enqueue(call);
            return true;
        }

        switch ((SystemCall)call.Number)
        {
            case SystemCall.Control when _synchronous.TryRefuseAttribute(call):
                return true;
            case SystemCall.Write or SystemCall.WriteAt or SystemCall.WriteVector or SystemCall.WriteVectorAt:
            case SystemCall.WriteVectorAt2 or SystemCall.SendFile or SystemCall.Control or SystemCall.Seek:
            case SystemCall.Duplicate or SystemCall.Duplicate2 or SystemCall.Duplicate3 or SystemCall.FileControl:
                return TryHandleFile(call, call.Argument0);
            case SystemCall.Splice or SystemCall.CopyFileRange:
                return TryHandleFile(call, call.Argument2);
            case SystemCall.Map:
                return TryHandleFile(call, call.Argument4);
            case SystemCall.Flush or SystemCall.FlushData or SystemCall.FlushRange:
            case SystemCall.FileTruncate or SystemCall.Allocate:
                return TryHandleFile(call, call.Argument0);
            case SystemCall.Open or SystemCall.OpenAt or SystemCall.OpenAt2:
                return _synchronous.TryHandleOpen(call);
            case SystemCall.Protect or SystemCall.ProtectWithKey or SystemCall.Remap:
                _synced.OnMappingChange(call);
                _running.Begin();
                return false;
            case SystemCall.Filter:
            case SystemCall.ProcessControl when unchecked((uint)call.Argument0) == SendFilter.SetSeccomp:
                _stepper.Sends.OnAddingFilter(call.Process);
                _listener.Continue(call.Id);
                return true;
            case SystemCall.LandlockRestrict:
                _hasSandbox = true;
                return false;
            default:
                return false;
        }
    }

    /// <summary>Holds the current call, a sync, until it is replicated. Returns false if it needn't wait.</summary>
    internal bool TryHoldSync(in Notification call)
    {
        // Before Linux 5.19, each signal cancels a held call, so a fast timer could keep a sync from ever finishing.
        if (_syncs.HasCallOf(call.Process) && _stepper.TryBlockSignals(_listener, call))
        {
            return true;
        }

        bool mustWait = _synced.Report(call, Examined?.Status);
        if (mustWait)
        {
            _syncs.Hold(call, _quiet.SendBarrier(Examined?.Status));
            if (Examined is { } file && _synced.IsOnlyReplicated(call, file.Status))
            {
                _skipped.Add(call.Id);
            }
        }

        return mustWait;
    }

    /// <summary>Records an open by a process that can't be inspected. Returns true if the call has failed.</summary>
    internal bool TryRefuseHiddenOpen(in Notification call, int flags)
    {
        _synced.HasHiddenWriter |= (flags & Linux.ReadWrite) != 0;
        return _synchronous.TryRefuseUnknown(call, flags);
    }

    /// <summary>Completes an ordinary file's open with a tracked descriptor or an error, or returns false.</summary>
    internal bool TryOpen(in Notification call, CallerPath path, in OpenArguments open)
    {
        bool exists = path.Status.Kind == FileKind.Regular;
        bool isReplicated = _roots.IsReplicated(path.Real);
        if (!isReplicated && _files.Find(path.Status.Identity) is null)
        {
            return _synchronous.TryRefuseOutsideOpen(call, path, open.Flags);
        }

        WrittenFile? file = exists ? _files.Get(path.Status) : null;
        bool truncates = (open.Flags & Linux.Truncate) != 0;
        if (truncates)
        {
            file?.Resize(0);
        }

        // The supervisor's open would evade the restrictions of Landlock and openat2. SQLite only maps its -shm file.
        FileStatus opened = default;
        InstallOutcome outcome =
            isReplicated
            && !_hasSandbox
            && (SystemCall)call.Number != SystemCall.OpenAt2
            && DatabasePath.Split(path.Real, out _) != FileRole.Shared
                ? _opener.OpenTracked(call, path, open, out opened)
                : InstallOutcome.Declined;
        if (
            outcome == InstallOutcome.Restarted
            || (outcome == InstallOutcome.Declined && _synchronous.TryRefuseUntracked(call, open.Flags))
        )
        {
            return true;
        }

        if (outcome == InstallOutcome.Installed)
        {
            if (!exists && opened.Length == 0)
            {
                _files.AddCreated(opened.Identity);
            }
            else if (opened.Identity != path.Status.Identity)
            {
                _files.Get(opened).IsUntracked = true;
            }
            else if (truncates)
            {
                file?.ExpectEvent();
            }

            _files.Find(opened.Identity)?.Writers.OnOpen(_opener.LastInstalled);
            return true;
        }

        file?.AddWriter(truncates ? 0 : open.Flags, isStreamAtEnd: false);
        if (file is { HasAppender: true })
        {
            _files.GetWatched(path.Status, path.Real);
        }

        file?.Writers.OnOpen((call.Process, OpenWriters.AnyDescriptor));
        _running.Begin(file);
        return false;
    }

    /// <summary>Finds a tracked number for a candidate, or 0. Returns false if its open will arrive again.</summary>
    /// <remarks>A candidate that isn't empty has SQLite's header, and so needs none.</remarks>
    internal bool TryPrepareCandidate(in Notification call, CallerPath path, out int number)
    {
        number = 0;
        return path.Status.Length > 0 || !_roots.IsReplicated(path.Real) || _opener.TryTakeTracked(call, out number);
    }

    /// <summary>Records that a database is about to be overwritten through a descriptor that isn't tracked.</summary>
    internal void OnOverwrite(ReadOnlySpan<byte> path)
    {
        if (_roots.IsReplicated(path))
        {
            FileStatus status = DatabasePath.Examine(path);
            WrittenFile file = _files.Get(status);
            file.IsUntracked = true;
            Resize(file, status, 0);
        }
    }

    /// <summary>Records that the supervisor has opened a file that may or may not become a database.</summary>
    internal void OnCandidateOpened(CallerPath path)
    {
        FileStatus status = DatabasePath.Examine(path.Real);
        if (path.Status.Kind != FileKind.Regular)
        {
            _files.AddCreated(status.Identity);
        }

        WrittenFile file = _files.Get(status);
        file.IsUntracked |= !TrackedDescriptors.ReportsAllWrites(_opener.LastInstalled.Descriptor);
        file.Writers.OnOpen(_opener.LastInstalled);
    }

    internal void OnTruncate(CallerPath path, ulong length)
    {
        if (_roots.IsReplicated(path.Real) || _files.Find(path.Status.Identity) is not null)
        {
            Resize(_files.GetWatched(path.Status, path.Real), path.Status, length);
        }
    }

    /// <summary>Records that the current call changes a name, which may lead through a bind mount.</summary>
    /// <returns>The name's path in a replicated directory, or else nothing.</returns>
    internal ReadOnlySpan<byte> OnNameChange(int thread, CallerPath path, bool isDirectory)
    {
        ReadOnlySpan<byte> replicated = path.Real.IsEmpty ? [] : _mounts.FindReplicated(thread, path.Real, isDirectory);
        if (!replicated.IsEmpty)
        {
            _running.Begin();
        }

        return replicated;
    }

    /// <summary>Records that the current call deletes, replaces or creates a name.</summary>
    internal void OnReplace(CallerPath path)
    {
        // Another file may reuse the inode number.
        if (path.Status.LinkCount == 1)
        {
            _files.Forget(path.Status.Identity);
            _synced.Forget(path.Status.Identity);
        }

        if (_roots.Contains(path.Real))
        {
            _running.Begin();
        }
    }

    /// <inheritdoc cref="IncomingFiles.TryHold"/>
    internal bool TryHoldIncoming(in Notification call, CallerPath from, CallerPath to, bool isLink) =>
        _incoming.TryHold(call, from, to, isLink);

    /// <summary>Records that the current call deletes or renames a name that the supervisor can't read.</summary>
    internal void OnHiddenRemoval() => _running.Begin();

    internal void OnRename(CallerPath from, CallerPath to)
    {
        OnReplace(to);
        if (_roots.IsReplicated(from.Real))
        {
            _running.Begin();
        }
        else
        {
            _files.Forget(from.Status.Identity);
        }
    }

    /// <summary>Records that a file or directory gets a new name, or refuses the link or rename.</summary>
    internal bool TryRefuseNewName(in Notification call, FileIdentity file, CallerPath from, CallerPath to)
    {
        // Even a replicated directory can contain files that are excluded only under its old name.
        bool isDirectory = from.Status.Kind == FileKind.Directory;
        return _roots.IsReplicated(to.Real, isDirectory)
            && (isDirectory || !_roots.IsReplicated(from.Real))
            && _synchronous.TryRefuseIncoming(call, file, from.Real);
    }

    // As with databases, the local copy needn't survive a power loss, because the node restores it from the tree.
    private void RespondToSync(ulong call, bool isReplicated)
    {
        if (_skipped.Remove(call) || !isReplicated)
        {
            _listener.Finish(call, isReplicated ? 0 : Linux.InputOutput);
        }
        else
        {
            // The call may be a synchronous write.
            _quiet.End();
            _listener.Continue(call);
        }
    }

    private void Release()
    {
        while (_held.TryDequeue(out Notification call))
        {
            if (_listener.IsHeld(call.Id))
            {
                Released.Enqueue(call);
            }
            else
            {
                _writes.Forget(call.Id);
            }
        }
    }

    // The filter selects writes by their length too, and a pause must not delay those to sockets and pipes.
    private static bool MayChangeFile(in Notification call)
    {
        int descriptor = unchecked((int)call.Argument0);
        return (SystemCall)call.Number is not (SystemCall.Write or SystemCall.WriteVectorAt2)
            || (
                ProcessFolder.TryExamine(call.Process, descriptor, out FileStatus file)
                    ? file.Kind == FileKind.Regular
                    : TrackedDescriptors.ReportsAllWrites(descriptor)
            );
    }

    private bool TryHandleFile(in Notification call, ulong argument)
    {
        const ulong Writable = 2;
        int descriptor = unchecked((int)argument);
        if (!ProcessFolder.TryExamine(call.Process, descriptor, out FileStatus status))
        {
            return _synchronous.TryHandleWrite(call, null);
        }

        Examined = (descriptor, status);
        if (_synchronous.TryHandleWrite(call, status))
        {
            return true;
        }

        if (FindFile(call.Process, descriptor, status) is not { } file)
        {
            return false;
        }

        Watch(call.Process, descriptor, status, file);
        switch ((SystemCall)call.Number)
        {
            case SystemCall.Duplicate or SystemCall.Duplicate2 or SystemCall.Duplicate3 or SystemCall.FileControl:
                return TryDuplicate(call, descriptor, status, file);
            case SystemCall.Seek:
                file.IsUntracked |= file.HasStream;
                _running.Begin(file);
                break;
            case SystemCall.FileTruncate:
                Resize(file, status, call.Argument1);
                break;
            case SystemCall.Allocate:
                Allocate(call, status, file);
                break;
            case SystemCall.Control:
                Resize(file, status, 0);
                break;
            case SystemCall.Map when (call.Argument2 & Writable) != 0:
                _synced.OnMap(call.Process, file);
                _running.Begin(file);
                break;
            case SystemCall.Map:
                return TryPlaceMapping(call, descriptor, file);
            case SystemCall.Flush or SystemCall.FlushData or SystemCall.FlushRange:
                break;
            case var _ when !_writes.TryAdmit(call, descriptor, status, file):
                _held.Enqueue(call);
                return true;
        }

        return false;
    }

    // Returns true if a read-only mmap will arrive again.
    private bool TryPlaceMapping(in Notification call, int descriptor, WrittenFile file)
    {
        file.ReadOnlyMapping.Set();
        if (!WatchedAddresses.IsPlaced(call) && SyncedFiles.IsMappable(call.Process, descriptor))
        {
            if (_addresses.TryPlace(_listener, call))
            {
                return true;
            }

            file.WritableMapping.Set();
        }

        _running.Begin();
        return false;
    }

    private WrittenFile? FindFile(int thread, int descriptor, in FileStatus status) =>
        status is { Kind: FileKind.Regular, LinkCount: > 0 }
        && !(_databases.TryFind(status.Identity, out int database, out _) && _databases.IsPromoted(database))
        && (
            _files.Find(status.Identity) is not null
            || (
                _path.TryResolveDescriptor(thread, descriptor, status)
                && _roots.IsReplicated(_path.Real)
                && DatabasePath.Split(_path.Real, out _) != FileRole.Shared
            )
        )
            ? _files.Get(status)
            : null;

    private void Watch(int thread, int descriptor, in FileStatus status, WrittenFile file)
    {
        if (file.NeedsWatch(status.Length) && _path.TryResolveDescriptor(thread, descriptor, status))
        {
            _watches.Watch(file, _path.Real);
        }
    }

    private void Resize(WrittenFile file, in FileStatus status, ulong offset)
    {
        long from = (long)Math.Min(offset, (ulong)status.Length);
        file.Resize(from);
        _running.Begin(file, ByteRange.StartingAt(from));
    }

    private void Allocate(in Notification call, in FileStatus status, WrittenFile file)
    {
        // FALLOC_FL_KEEP_SIZE, and that flag with FALLOC_FL_PUNCH_HOLE or FALLOC_FL_ZERO_RANGE (fallocate(2)).
        switch (unchecked((int)call.Argument1))
        {
            case 0 or 1:
                Resize(file, status, ulong.MaxValue);
                break;
            case 0x3 or 0x11:
                _running.Begin(file, ByteRange.OfArguments(call.Argument2, call.Argument3));
                break;
            default:
                Resize(file, status, call.Argument2);
                break;
        }
    }

    private bool TryDuplicate(in Notification call, int descriptor, in FileStatus status, WrittenFile file)
    {
        bool hasTarget = (SystemCall)call.Number is SystemCall.Duplicate2 or SystemCall.Duplicate3;
        int target = hasTarget ? unchecked((int)call.Argument1) : -1;
        ProcessFolder.TryReadPosition(call.Process, descriptor, out long position, out int flags);
        switch (hasTarget ? InstallOutcome.Declined : _opener.DuplicateTracked(call, status.Identity))
        {
            case InstallOutcome.Installed:
                file.Writers.OnDuplicate(descriptor, _opener.LastInstalled);
                return true;
            case InstallOutcome.Restarted:
            case InstallOutcome.Declined
                when !TrackedDescriptors.ReportsAllWrites(target) && _synchronous.TryRefuseUntracked(call, flags):
                return true;
        }

        if (hasTarget)
        {
            file.Writers.OnDuplicate(descriptor, (call.Process, target));
        }

        if (!TrackedDescriptors.ReportsAllWrites(target))
        {
            file.AddWriter(flags, TrackedDescriptors.IsStream(target) && position >= status.Length);
            Watch(call.Process, descriptor, status, file);
            _running.Begin(file);
        }

        return false;
    }
}
