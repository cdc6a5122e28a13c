using System.Text;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Graft.Storage;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>
/// The application's replicated directories on this machine. During a run they are the source of the tree, and at all
/// other times they are its mirror (docs/internals/directories.md).
/// </summary>
internal sealed class ProgramDirectories : IDisposable
{
    // After a pass, the mirror pauses for this many times as long, so that it uses a bounded share of the disk.
    private const int PauseFactor = 4;
    private const int SkippedNamesMax = 3;

    private static readonly TimeSpan MirrorPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ComparePause = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan HeartbeatPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckpointPause = TimeSpan.FromMinutes(1);

    private readonly IReadOnlyList<ProgramRoot> _roots;
    private readonly ILogger _logger;
    private readonly AsideFolder _aside;
    private readonly LinuxLocalTree _local;
    private readonly SyncContext _context;
    private readonly TreeMirror _mirror;

    // Held by a pass of the mirror, an import or a run.
    private readonly SemaphoreSlim _turn = new(1);
    private readonly Lock _gate = new();
    private CancellationTokenSource? _pass;
    private bool _isWanted;
    private volatile DirectoryRun? _run;
    private volatile bool _needsComparison = true;
    private volatile string _mirrorFailure = "";
    private volatile TreePath[] _mirroredDatabases = [];

    /// <summary>Opens the directories, and creates missing ones. The data directory must be locked.</summary>
    /// <param name="roots">The directories.</param>
    /// <param name="excludes">The patterns of the paths that aren't replicated.</param>
    /// <param name="home">The node's data directory.</param>
    /// <param name="tree">This node's replica.</param>
    /// <param name="logger">The node's logger.</param>
    /// <param name="trash">What the trash keeps, or null for the defaults.</param>
    /// <param name="claim">Called before a root is opened or reopened. Throws if another node is using it.</param>
    /// <exception cref="IOException">A directory can't be used. The message gives the reason.</exception>
    internal ProgramDirectories(
        IReadOnlyList<ProgramRoot> roots,
        IReadOnlyList<string> excludes,
        string home,
        ITreeReader tree,
        ILogger logger,
        TrashPolicy? trash = null,
        Action? claim = null
    )
    {
        (_roots, _logger) = (roots, logger);
        _aside = new AsideFolder(home, TimeProvider.System, Report);
        _local = new LinuxLocalTree(roots, claim: claim) { Aside = _aside };
        var patterns = ExcludePatterns.Parse(excludes);
        TreePath? data = ProgramRoot.FindTreePath(roots, PhysicalPath.Resolve(home)) is { } inside
            ? TreePath.Of(inside)
            : null;

        // A file system's lost+found is readable only by root.
        TreePath[] own =
        [
            .. roots.Select(static root => TreePath.Of($"{root.Name}/lost+found")),
            .. data is { } d ? [d] : (TreePath[])[],
        ];
        _context = new SyncContext(
            [.. roots.Select(static root => TreePath.Of(root.Name))],
            _local,
            tree,
            new FileManifest(new FileDisk(home)),
            (path, isDirectory) =>
                Array.Exists(own, path.IsAtOrBelow) || patterns.IsExcludedInTree(path.Bytes.Span, isDirectory),
            TimeProvider.System
        )
        {
            DeleteFormerDatabase = path => DeleteFormerDatabase?.Invoke(path.ToString()),
            IsLostEntry = index => IsLostEntry(index),
            Trash = trash ?? new TrashPolicy(),
        };
        _mirror = new TreeMirror(_context);
    }

    /// <inheritdoc cref="SyncContext.DeleteFormerDatabase"/>
    internal Action<string>? DeleteFormerDatabase { get; set; }

    /// <inheritdoc cref="SyncContext.IsLostEntry"/>
    internal Func<ulong, bool> IsLostEntry { get; set; } = static _ => false;

    /// <summary>
    /// Called with <see cref="ITreeReader.LastIndex"/> before a standby checks all files, which it does first after
    /// every start. No run is in progress.
    /// </summary>
    internal Action<ulong> Comparing { get; set; } = static _ => { };

    /// <summary>Returns whether the local file of a database in the tree continues the replicated version.</summary>
    internal Func<string, bool> IsNewerDatabase { get; set; } = static _ => false;

    /// <summary>Called when a database that <see cref="IsNewerDatabase"/> accepted has been imported.</summary>
    internal Action<string> DatabaseImported { get; set; } = static _ => { };

    /// <summary>This node's replica.</summary>
    internal ITreeReader Tree => _context.Tree;

    /// <summary>Whether the current run can't replicate its changes for a lack of disk space.</summary>
    internal bool IsDiskFull => _run is { Sync.IsDiskFull: true };

    public void Dispose()
    {
        _run?.Dispose();
        _pass?.Dispose();
        _context.Manifest.Heartbeat(0);
        _context.Manifest.Dispose();
        _local.Dispose();
        _turn.Dispose();
    }

    /// <summary>Returns whether a directory is replicated, or contains anything that would be.</summary>
    internal bool HasContents(ProgramRoot root)
    {
        try
        {
            return TreeMirror.IsComplete(_context.Tree, TreePath.Of(root.Name))
                || ListFiles(TreePath.Of(root.Name)).Any(file => !IsStandbyFile(file));
        }
        catch (IOException)
        {
            // Something unreadable is there, and the import will name it.
            return true;
        }
    }

    /// <summary>Lists the files of a directory that are SQLite databases, and aren't excluded.</summary>
    /// <param name="root">The directory.</param>
    /// <param name="isNeeded">Returns false to end the listing early.</param>
    /// <exception cref="IOException">Something could not be read.</exception>
    internal IEnumerable<TreePath> ListSqliteFiles(ProgramRoot root, Func<bool> isNeeded)
    {
        const int PageBytesMin = 512;
        byte[] header = new byte[FirstPage.Magic.Length];
        foreach ((TreePath path, LocalStatus status) in ListFiles(TreePath.Of(root.Name)).TakeWhile(_ => isNeeded()))
        {
            using ILocalFile? file = status.Size % PageBytesMin == 0 ? _local.Open(path, isWritable: false) : null;
            if (file?.Read(0, header) == header.Length && FirstPage.Magic.SequenceEqual(header))
            {
                yield return path;
            }
        }
    }

    /// <summary>Returns whether a path was a database when the mirror began its last complete pass.</summary>
    internal bool HasMirroredDatabase(TreePath path) => _mirroredDatabases.Contains(path);

    /// <summary>
    /// Returns whether a directory that isn't replicated yet has a SQLite file among its topmost files.
    /// </summary>
    internal bool HasNewDatabase(ProgramRoot root)
    {
        const int PathsMax = 2000;
        Span<byte> header = stackalloc byte[16];
        List<TreePath> paths = TreeMirror.IsComplete(_context.Tree, TreePath.Of(root.Name))
            ? []
            : [TreePath.Of(root.Name)];
        for (int i = 0; i < Math.Min(paths.Count, PathsMax); i++)
        {
            TreePath path = paths[i];
            try
            {
                using ILocalFile? file = _local.Open(path, isWritable: false);
                if (_context.IsExcluded(path, file is null))
                {
                    continue;
                }

                if (file?.Read(0, header) == header.Length && header.SequenceEqual("SQLite format 3\0"u8))
                {
                    return true;
                }

                paths.AddRange(
                    (file is null && paths.Count < PathsMax ? _local.List(path) ?? [] : []).Select(name =>
                        path.Child(name)
                    )
                );
            }
            catch (IOException)
            {
                // The import reports what is unreadable.
            }
        }

        return false;
    }

    /// <summary>Checks that the files which the current run can't replicate could be moved aside after it.</summary>
    /// <exception cref="IOException">They couldn't, and would keep the next run from starting.</exception>
    internal void CheckAsideSpace() => _aside.CheckSpace(_local, [.. _run?.Sync.Unpublished.List() ?? []]);

    /// <summary>Reports on the directories for the operator.</summary>
    internal DirectoryStatus Describe()
    {
        (int setAside, string[] notes) = _aside.Describe();
        DirectorySync? sync = _run?.Sync;
        string unwatched = sync?.ListUnwatched(UnwatchedCause.WatchLimit) is [_, ..]
            ? "The limit on inotify watches was reached, so commits are slow: each one must scan the directories "
                + "that have no watch. Raise the limit with sysctl fs.inotify.max_user_watches."
            : "";
        string mounted = sync?.ListUnwatched(UnwatchedCause.SecondPath) is [var path, ..]
            ? $"A bind mount shows {_local.Describe(path)} at another replicated path too, so commits are slow: each "
                + "one must scan that directory. Skip one of the paths with --exclude."
            : "";
        string links = sync is { HasUnwatchedLinks: true } ? DirectoryRun.UnwatchedLinks : "";
        string skipped = sync?.Skipped.Take(SkippedNamesMax).Select(_local.Describe).ToArray() is [_, ..] special
            ? $"Sockets, FIFOs and devices aren't replicated, such as {string.Join(", ", special)}. To hide this "
                + "message, skip them with --exclude."
            : "";
        string costly = sync?.ListCostly().ToArray() is [var file, .. var others]
            ? $"Syncs and commits are slow, because Graft keeps reading {file.ComparedBytes >> 20} MiB of "
                + $"{_local.Describe(file.Path).ReplaceLineEndings(" ")} to find small changes. {file.Cause}"
                + (others.Length > 0 ? $" Other files with this problem: {others.Length}." : "")
            : "";
        return new DirectoryStatus(
            sync?.CountPendingBytes() ?? 0,
            setAside,
            sync?.Problem ?? _mirrorFailure,
            string.Join(
                '\n',
                ((string[])[.. notes, unwatched, mounted, links, costly, skipped]).Where(static note => note.Length > 0)
            )
        );
    }

    /// <summary>Keeps the directories current between runs, until stopped.</summary>
    /// <param name="catchUp">Waits until this node's replica has every committed entry.</param>
    /// <param name="stop">Stops the mirror.</param>
    internal async Task MirrorAsync(Func<CancellationToken, ValueTask> catchUp, CancellationToken stop)
    {
        Task recording = Task.Run(() => RecordAsync(stop), CancellationToken.None);
        await DirectoryRun.RunIsolatedAsync(async () =>
        {
            await FollowAsync(catchUp, stop);
            return true;
        });
        await recording;
    }

    /// <summary>Gives the cluster this machine's contents of those directories that it doesn't have yet.</summary>
    /// <param name="run">A run that has begun on this node.</param>
    /// <param name="roots">The directories that may be imported.</param>
    /// <param name="databases">
    /// Where this machine has kept the databases that were named with <c>--database</c>.
    /// </param>
    /// <param name="cancellation">Cancels the import, which a later one continues.</param>
    /// <exception cref="IOException">A file could not be replicated.</exception>
    internal async Task ImportAsync(
        PageRun run,
        IEnumerable<ProgramRoot> roots,
        IEnumerable<string> databases,
        CancellationToken cancellation
    )
    {
        ProgramRoot[] added = [.. roots.Where(root => !TreeMirror.IsComplete(_context.Tree, TreePath.Of(root.Name)))];
        if (added.Length == 0)
        {
            return;
        }

        // A database that was a root of its own keeps its replicated pages, which may be newer than the local file.
        (TreePath From, TreePath To)[] moves = ProgramRoot.FindMoves(_context.Tree, added, databases);
        if (added.FirstOrDefault(root => IsDatabase(root.Name)) is { } clash)
        {
            throw new IOException(
                $"The cluster has a database named {clash.Name}, so a directory can't have that name. Pass a symbolic "
                    + $"link to {clash.Path} with another name to --files."
            );
        }

        await TakeTurnAsync(cancellation);
        try
        {
            _local.Reopen();
            byte[] identity = Encoding.UTF8.GetBytes(DirectoryIdentity.Path);
            SyncContext context = _context with { Roots = [.. added.Select(static root => TreePath.Of(root.Name))] };
            await DirectoryRun.RunIsolatedAsync(async () =>
            {
                foreach ((TreePath path, LocalStatus status) in context.Roots.SelectMany(ListFiles))
                {
                    if (IsStandbyFile((path, status)))
                    {
                        _local.Delete(path);
                    }
                    else if (path.Name.Span.SequenceEqual(identity) && _local.IsDataDirectory(path.Parent, out _))
                    {
                        // The other node's data and credentials would reach every machine and backup of this cluster.
                        throw ForeignFiles.DataDirectoryError(_local.Describe(path.Parent));
                    }
                }

                // The application may have used the databases of a dropped root without replication.
                TreePath[] newer =
                [
                    .. Tree.ListDatabases()
                        .Where(path => context.Roots.Contains(path.Root) && IsNewerDatabase(path.ToString())),
                ];
                await DirectoryImport.RunAsync(context with { NewerDatabases = newer }, run, moves, cancellation);
                Array.ForEach(newer, path => DatabaseImported(path.ToString()));
                return true;
            });
        }
        finally
        {
            _turn.Release();
        }

        bool IsDatabase(string name) =>
            _context.Tree.TryFind(TreePath.Of(name), out TreeEntry entry) && entry.Kind == TreeEntryKind.Database;
    }

    /// <summary>
    /// Makes the directories equal to the tree and starts tracking them. Requires <see cref="EndRunAsync"/>.
    /// </summary>
    /// <param name="run">A run that this node's replica has applied.</param>
    /// <param name="leading">Canceled when this node loses leadership.</param>
    /// <param name="cancellation">Cancels the preparation.</param>
    /// <exception cref="IOException">A file could not be written or read.</exception>
    internal async Task<DirectoryRun> BeginRunAsync(
        PageRun run,
        CancellationToken leading,
        CancellationToken cancellation
    )
    {
        await TakeTurnAsync(cancellation);
        DirectorySync? sync = null;
        try
        {
            string? failure = await DirectoryRun.RunIsolatedAsync(async () =>
            {
                await new Trash(Tree, run, _context.Trash, _context.Time).RestoreLegacyAsync();
                _local.Reopen();
                _local.ThrowIfSynchronous(_context.IsExcluded);
                RunMirror(isFull: true, cancellation);
                _mirrorFailure = "";
                sync = new DirectorySync(_context, run);
                return await sync.BeginAsync(cancellation);
            });
            return failure is null
                ? _run = new DirectoryRun(sync!, _logger, leading)
                {
                    Check = () => _local.ThrowIfSynchronous(_context.IsExcluded),
                }
                : throw new IOException(failure);
        }
        catch
        {
            await (sync?.EndAsync(mayFlush: false, CancellationToken.None) ?? Task.FromResult<string?>(null));
            _needsComparison = true;
            _turn.Release();
            throw;
        }
    }

    /// <summary>Ends the current run, if any, after its processes have exited. The mirror then resumes.</summary>
    /// <param name="mayFlush">False if files were replaced from outside, so that no change can be trusted.</param>
    internal async Task EndRunAsync(bool mayFlush)
    {
        if (_run is not { } run)
        {
            return;
        }

        try
        {
            await run.EndAsync(mayFlush);
            foreach (ProgramRoot root in _roots.Where(root => _local.IsReplaced(TreePath.Of(root.Name))))
            {
                _aside.AddRoot(root);
            }
        }
        finally
        {
            _run = null;
            run.Dispose();
            _needsComparison = true;
            _turn.Release();
        }
    }

    /// <summary>
    /// Returns the local path of a database in the tree, or null if this machine doesn't replicate it.
    /// </summary>
    internal string? LocateDatabase(string name) =>
        _context.IsExcluded(TreePath.Of(name), false) ? null : ProgramRoot.FindLocalPath(_roots, name);

    /// <summary>Returns the path on this machine of a path in the tree, for messages.</summary>
    internal string Locate(TreePath path) => _local.Describe(path);

    /// <summary>Stages the file at a real path, which the application is about to move or link into a root.</summary>
    internal async Task StageAsync(TreePath target, byte[] source, CancellationToken cancellation)
    {
        using ILocalFile? file = _local.OpenIncoming(target, source);
        if (file?.Stat().Kind == LocalKind.File && _run is { } run)
        {
            await run.Sync.StageAsync(target, file, cancellation);
        }
    }

    private static async Task PauseAsync(TimeSpan pause, CancellationToken stop) =>
        await Task.Delay(pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void Report(string message, bool isWarning) =>
        (isWarning ? (Action<ILogger, string>)Log.Warns : Log.Tells)(_logger, message);

    // Lists the files and links below a directory that aren't excluded.
    private IEnumerable<(TreePath Path, LocalStatus Status)> ListFiles(TreePath top)
    {
        Stack<TreePath> directories = new([top]);
        while (directories.TryPop(out TreePath directory))
        {
            foreach (byte[] name in _local.List(directory) ?? [])
            {
                TreePath path = directory.Child(name);
                LocalStatus status = _local.Stat(path);
                if (_context.IsExcluded(path, status.Kind == LocalKind.Directory))
                {
                    continue;
                }

                if (status.Kind == LocalKind.Directory)
                {
                    directories.Push(path);
                }
                else if (status.Kind is LocalKind.File or LocalKind.Link)
                {
                    yield return (path, status);
                }
            }
        }
    }

    private bool IsStandbyFile((TreePath Path, LocalStatus Status) file) =>
        file.Status.Size == StandbyFile.Text.Length && StandbyFile.IsAt(_local.Describe(file.Path));

    private void InterruptMirror()
    {
        lock (_gate)
        {
            _isWanted = true;
            _pass?.Cancel();
        }
    }

    private async Task TakeTurnAsync(CancellationToken cancellation)
    {
        InterruptMirror();
        try
        {
            await _turn.WaitAsync(cancellation);
        }
        finally
        {
            lock (_gate)
            {
                _isWanted = false;
            }
        }
    }

    private async Task FollowAsync(Func<CancellationToken, ValueTask> catchUp, CancellationToken stop)
    {
        long compared = TimeProvider.System.GetTimestamp();
        while (!stop.IsCancellationRequested)
        {
            TimeSpan pause = MirrorPause;
            try
            {
                await _turn.WaitAsync(stop);
                _turn.Release();
                bool isFull = _needsComparison || TimeProvider.System.GetElapsedTime(compared) > ComparePause;
                if (isFull)
                {
                    // A replica that is behind would make newer local files look unknown.
                    await catchUp(stop);
                }

                long started = TimeProvider.System.GetTimestamp();
                if (TryPass(isFull, stop))
                {
                    compared = isFull ? started : compared;
                    _mirrorFailure = "";
                }

                pause += TimeProvider.System.GetElapsedTime(started) * PauseFactor;
            }
            catch (Exception exception) when (exception is GraftException or OperationCanceledException)
            {
                // There is no quorum, or the pass was interrupted.
            }
            catch (Exception exception) when (exception is IOException or DiskException or UnauthorizedAccessException)
            {
                string message =
                    "This machine can't update its copy of the application's directories, so it can't run the "
                    + $"application. {exception.Message.TrimEnd('.')}. Correct this, or skip the file with --exclude.";
                if (message != _mirrorFailure)
                {
                    Log.Warns(_logger, _mirrorFailure = message);
                }

                pause = FailurePause;
            }

            await PauseAsync(pause, stop);
        }
    }

    private bool TryPass(bool isFull, CancellationToken stop)
    {
        using var pass = CancellationTokenSource.CreateLinkedTokenSource(stop);
        lock (_gate)
        {
            if (_isWanted || !_turn.Wait(0, stop))
            {
                return false;
            }

            _pass = pass;
        }

        try
        {
            if (_needsComparison && !isFull)
            {
                return false;
            }

            _needsComparison = true;
            if (isFull)
            {
                Comparing(Tree.LastIndex);
            }

            TreePath[] databases = [.. Tree.ListDatabases().Where(path => TreeMirror.IsComplete(Tree, path.Root))];
            RunMirror(_local.Reopen() || isFull, pass.Token);
            _mirroredDatabases = databases;
            _needsComparison = false;
            return true;
        }
        finally
        {
            lock (_gate)
            {
                _pass = null;
            }

            _turn.Release();
        }
    }

    private void RunMirror(bool isFull, CancellationToken cancellation)
    {
        try
        {
            if (isFull)
            {
                _mirror.CompareAll(cancellation);
            }
            else
            {
                _mirror.Update(cancellation);
            }
        }
        finally
        {
            // A pass that has failed because the disk is full needs the space most.
            _aside.EndPass();
        }
    }

    // The heartbeat bounds the time in which a crash explains an unknown file. A checkpoint may block for long, so it
    // runs alongside.
    private async Task RecordAsync(CancellationToken stop)
    {
        Task checkpoint = Task.CompletedTask;
        long checkpointed = TimeProvider.System.GetTimestamp();
        while (!stop.IsCancellationRequested)
        {
            _context.Manifest.Heartbeat(_context.NowNs);
            if (checkpoint.IsCompleted && TimeProvider.System.GetElapsedTime(checkpointed) >= CheckpointPause)
            {
                await checkpoint;
                checkpointed = TimeProvider.System.GetTimestamp();
                checkpoint = Task.Run(Checkpoint, CancellationToken.None);
            }

            await PauseAsync(HeartbeatPause, stop);
        }

        await checkpoint;
    }

    private void Checkpoint()
    {
        try
        {
            _context.Manifest.Checkpoint(
                _run?.Sync.SettledNs ?? (_context.NowNs - SyncContext.TimestampErrorNs),
                _local.Flush
            );
        }
        catch (IOException exception)
        {
            Log.Warns(_logger, exception.Message);
        }

        _aside.Measure();
    }
}

/// <summary>The state of the replicated directories on one machine.</summary>
/// <param name="PendingBytes">An estimate of the changes that aren't replicated yet.</param>
/// <param name="SetAside">The number of places with files that were changed outside of Graft.</param>
/// <param name="Problem">Why commits or updates of a standby's copy fail, and what to do. Usually empty.</param>
/// <param name="Notes">Warnings for the operator, one per line.</param>
internal readonly record struct DirectoryStatus(long PendingBytes, int SetAside, string Problem, string Notes);
