using System.IO.Hashing;
using System.Text;
using Graft.Consensus;
using Graft.Run.Files;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>
/// Simulates two replicated directories on two machines that take turns running an application. The tracker, the
/// rounds, the mirror, the manifest and the tree are the real ones.
/// </summary>
/// <remarks>
/// The application acts between any two of Graft's calls. Runs end cleanly or by a crash, disks fill up, and an
/// operator edits files on the standby (docs/internals/simulation.md).
/// </remarks>
internal sealed partial class FileWorld
{
    private const int Runs = 4;

    // The limit applies between two decided commits, because each commit needs a scan if there are no watches.
    private const int CallsMax = 200_000;

    // A pause ends the passes, unless they are still getting much shorter.
    private const int PassesMax = 8;

    // An application waits for its commits, so it can't produce them faster than the node decides them.
    private const int RoundsMax = 30;
    private const int SweepMilliseconds = 600_000;

    private static readonly TreePath Root = TreePath.Of(ModelFileSystem.RootName);

    private readonly SeededRandom _random;
    private readonly Action<string>? _trace;
    private readonly ModelClock _clock = new();
    private readonly XxHash3 _digest = new();
    private readonly Machine[] _machines;
    private readonly int _interleaving;
    private readonly int _refusals;
    private readonly int _databases;
    private readonly TrashPolicy _trash;

    // The contents that the tree has ever had.
    private readonly HashSet<ulong> _replicated = [];
    private LocalPageLog _log = null!;
    private ActiveRun? _run;
    private int _commandsUntilCrash = int.MaxValue;
    private int _calls;
    private int _callsAtDecision;
    private bool _isDelivering;

    internal FileWorld(ulong seed, Action<string>? trace = null)
    {
        (_random, _trace) = (new SeededRandom(seed), trace);
        _interleaving = _random.Next(0, 2) * 60;
        _refusals = _random.Chance(250) ? 40 : 0;
        int queue = _random.Chance(200) ? _random.Next(4, 20) : int.MaxValue;
        int watches = _random.Chance(100) ? _random.Next(0, 3) : int.MaxValue;
        _databases = _random.Chance(500) ? 100 : 0;
        bool hasBirthTimes = _random.Chance(850);

        // Even the small bound holds a wipe, whose deletions may each have a folder with parent directories.
        _trash = _random.Chance(300) ? new() { Retention = TimeSpan.FromMinutes(5), ExtraEntries = 250 } : new();
        _machines = [new Machine(Create()), new Machine(Create())];
        Options =
            $"interleaving {_interleaving}, refusals {_refusals}, queue {queue}, watches {watches}, "
            + $"databases {_databases}, birth times {hasBirthTimes}, retention {_trash.Retention}";

        ModelFileSystem Create() =>
            new(_clock, "s")
            {
                QueueLimit = queue,
                WatchLimit = watches,
                HasBirthTimes = hasBirthTimes,
            };
    }

    internal string Options { get; }

    internal ulong Digest => _digest.GetCurrentHashAsUInt64();

    internal long Steps { get; private set; }

    /// <summary>The number of commits that passed their barrier.</summary>
    internal long Commits { get; private set; }

    /// <inheritdoc cref="ModelSyncs.Confirmed"/>
    internal long Syncs { get; private set; }

    /// <inheritdoc cref="DirectoryHistory.Trashed"/>
    internal long Trashed { get; private set; }

    private bool HasFaults => _refusals > 0 || _commandsUntilCrash <= 0;

    /// <summary>Runs the simulation, which never leaves the calling thread.</summary>
    /// <exception cref="InvalidOperationException">An invariant was violated.</exception>
    internal async Task RunAsync()
    {
        await using LocalPageLog log = await LocalPageLog.OpenAsync(_clock);
        (_log, log.CommandBytesMax, log.Applying, log.Applied) = (log, 24 << 10, OnApplying, OnApplied);
        Array.ForEach(_machines, Boot);
        for (int run = 0; run < Runs; run++)
        {
            int active = run == 0 ? 0 : _random.Next(0, 1);
            await RunOnceAsync(_machines[active], _machines[1 - active]);
        }

        Array.ForEach(_machines, machine => Mirror(machine, isFull: true));
    }

    private void Note(string what)
    {
        Steps++;
        _digest.Append(Encoding.UTF8.GetBytes(what));
        _trace?.Invoke($"{Steps, 6} {what}");
    }

    private void Boot(Machine machine)
    {
        machine.Context?.Manifest.Dispose();
        machine.Context = new SyncContext(
            [.. machine.Files.Roots.Select(static root => TreePath.Of(root.Name))],
            machine.Files,
            _log.Machine.Tree,
            new FileManifest(machine.Disk),
            static (_, _) => false,
            _clock
        )
        {
            SmallFileBytes = 16 << 10,
            Trash = _trash,
        };
        machine.Mirror = new TreeMirror(machine.Context);
    }

    private async Task RunOnceAsync(Machine active, Machine standby)
    {
        Note($"run on machine {Array.IndexOf(_machines, active)}");
        PageRun run = await _log.BeginRunAsync();
        if (!TreeMirror.IsComplete(_log.Machine.Tree, Root))
        {
            var installer = new ModelApplication(active.Files, _random, Note)
            {
                History = new DirectoryHistory(active.Files, _log),
            };
            for (int steps = _random.Next(0, 40); steps > 0; steps--)
            {
                installer.Step();
            }

            installer.Exit();
            await DirectoryImport.RunAsync(active.Context!, run, [], CancellationToken.None);
        }

        Mirror(active, isFull: true);
        List<ModelInode> rebuilt = RebuildDatabases(active);
        using var sync = new DirectorySync(active.Context!, run);
        ModelCheck.True(await sync.BeginAsync(CancellationToken.None) is null, "a run must begin");
        var application = new ModelApplication(active.Files, _random, Note)
        {
            History = new DirectoryHistory(active.Files, _log),
            DatabaseShare = _databases,
        };
        rebuilt.ForEach(application.AddDatabase);
        application.History.Record();
        application.History.Check();
        sync.IdentifyDatabases();
        _run = new ActiveRun(active, sync, application, run);
        _run.Supervisor.Settling = () => DeliverHints(_run!);
        sync.Application = _run.Supervisor;
        _commandsUntilCrash = _random.Chance(400) ? _random.Next(1, 60) : int.MaxValue;
        active.Files.Interleave = Interleave;
        for (int turns = _random.Next(10, 60); turns > 0 && _commandsUntilCrash > 0; turns--)
        {
            await TurnAsync(_run, standby);
        }

        // The node processes all of the supervisor's messages before a run ends.
        await WorkAsync(_run, isDue: false);
        Syncs += _run.Syncs.Confirmed;
        Trashed += application.History.Trashed;
        (active.Files.Interleave, _run) = (null, null);
        application.Exit();
        await EndRunAsync(active, sync, application);
    }

    private async Task EndRunAsync(Machine active, DirectorySync sync, ModelApplication application)
    {
        bool isClean = _commandsUntilCrash == int.MaxValue;
        _commandsUntilCrash = int.MaxValue;
        Note(isClean ? "stop" : "crash");
        if (!isClean && _random.Chance(500))
        {
            active.Context!.Manifest.Heartbeat(active.Context.NowNs);
            Array.ForEach([.. application.Databases], active.Files.Delete);
            Boot(active);
            return;
        }

        if (isClean && _random.Chance(300))
        {
            Note("wipe");
            sync.Application = null;
            await new ModelWipe(active.Files, sync, _log, _clock).RunAsync(_random);
            isClean = false;
        }

        ModelCheck.True(await sync.EndAsync(isClean, CancellationToken.None) is null, "the last round must succeed");
        active.Mirror = new TreeMirror(active.Context!);
        if (isClean)
        {
            string[] databases = [.. application.Databases.Select(static file => file.Path)];
            CheckEqual(active, databases, "after a clean stop, the tree must equal the directory");
        }

        // The digests that protect the files of databases aren't modelled.
        Array.ForEach([.. application.Databases], active.Files.Delete);
    }

    private async Task TurnAsync(ActiveRun run, Machine standby)
    {
        for (int steps = _random.Next(0, 8); steps > 0; steps--)
        {
            run.Application.Step();
            _clock.Advance(TimeSpan.FromMicroseconds(_random.Next(0, 1500)));
        }

        run.Machine.Files.EndCall();
        Deliver();
        _clock.Advance(
            TimeSpan.FromMilliseconds(
                _random.Chance(10) ? SweepMilliseconds
                : _random.Chance(20) ? 3000
                : _random.Chance(300) ? 210
                : 0
            )
        );
        Array.ForEach(_machines, static machine => machine.Context!.Manifest.Heartbeat(machine.Context.NowNs));
        await WorkAsync(run, run.Sync.Poll());
        if (_random.Chance(100))
        {
            Mirror(standby, isFull: false);
        }
        else if (_random.Chance(30))
        {
            run.Machine.Context!.Manifest.Checkpoint(run.Sync.SettledNs, static () => { });
            standby.Context!.Manifest.Checkpoint(
                standby.Context.NowNs - SyncContext.TimestampErrorNs,
                static () => { }
            );
        }
        else if (
            _random.Chance(15)
            && standby.Files.Walk().LastOrDefault(static each => each.Kind == LocalKind.File) is { } file
        )
        {
            Note($"an operator edits {file.Path} on the standby");
            standby.Files.Write(file, [.. file.Data, .. BitConverter.GetBytes(_random.NextUInt64())]);
            standby.IsEdited = true;
        }
    }

    private async Task WorkAsync(ActiveRun run, bool isDue)
    {
        for (
            ;
            isDue || run.Waiting is not null || run.Syncs.IsWaiting || run.Application.Messages.Count > 0;
            isDue = false
        )
        {
            Note("work");
            run.Rounds++;
            int passes = run.Supervisor.Passes;
            await run.Sync.WorkAsync(CancellationToken.None);
            ModelCheck.True(run.Supervisor.Passes - passes <= PassesMax, "a round must need only a few passes");
            ModelCheck.True(!run.Supervisor.IsPaused, "a pause must end with its round");
            Deliver();
        }

        await Task.WhenAll(run.Commits);
        run.Commits.Clear();
        run.Rounds = 0;
    }

    private void Interleave(bool isLocked)
    {
        ModelCheck.True(++_calls - _callsAtDecision < CallsMax, "every round must end");
        if (_random.Chance(_interleaving) && _run is { Rounds: < RoundsMax, Supervisor.IsPaused: false })
        {
            _run.Application.Step();
            _clock.Advance(TimeSpan.FromMicroseconds(_random.Next(0, 1500)));
        }

        if (!isLocked && _random.Chance(500))
        {
            Deliver();
        }
    }

    // Processes the supervisor's messages. One database has one commit at a time, so later ones wait behind it.
    private void Deliver()
    {
        if (_run is not { } run || _isDelivering)
        {
            return;
        }

        _isDelivering = true;
        while (Decide(run) && run.Application.Messages.TryDequeue(out ModelMessage? message))
        {
            if (message.State is not null)
            {
                run.Commits.Add(CommitAsync(run, message));
            }
            else
            {
                Note($"hint {message.Hint} {message.Path}");
                run.Deliver(message);
            }
        }

        _isDelivering = false;
    }

    // Returns false while a commit is waiting.
    private bool Decide(ActiveRun run)
    {
        _callsAtDecision = run.Syncs.Decide(HasFaults) ? _calls : _callsAtDecision;
        if (run.Waiting is not ({ IsCompleted: true } barrier, var state, var outcome))
        {
            return run.Waiting is null && run.Commits is [] or [.., { IsCompleted: true }];
        }

        (run.Waiting, _callsAtDecision) = (null, _calls);
#pragma warning disable VSTHRD002 // The task has completed.
        string? failure = barrier.Result;
#pragma warning restore VSTHRD002
        Note(failure ?? "confirmed");
        ModelCheck.True(failure is null || HasFaults, $"a barrier must not fail without a fault: {failure}");
        if (failure is null)
        {
            Commits++;
            run.Application.History.Acknowledge(state);
        }

        // The commit continues here, and may reach another barrier.
        outcome.SetResult(failure);
        return Decide(run);
    }

    private void OnApplying(ReadOnlyMemory<byte> command)
    {
        if (_run is null)
        {
            return;
        }

        // A commit whose barrier has passed may be the next entry in the log.
        Decide(_run);
        Interleave(isLocked: false);
        if (--_commandsUntilCrash is < 0 || (_commandsUntilCrash == 0 && _random.Chance(500)))
        {
            throw new RejectedException(RejectReason.NotLeader, "This node is not the leader.");
        }

        _commandsUntilCrash += _commandsUntilCrash == int.MaxValue - 1 ? 1 : 0;
        if (_random.Chance(_refusals))
        {
            Note("refused");
            throw new RejectedException(RejectReason.DiskFull, "The disk is full.");
        }
    }

    private void OnApplied()
    {
        TreeFile[] files = _log.ReadRoots();
        Note($"applied: {string.Join(' ', files.Select(static each => $"{each.Path}:{each.Entry.Size}"))}");
        _replicated.UnionWith(files.Select(static each => XxHash3.HashToUInt64(each.Data)));
        if (_run is null)
        {
            return;
        }

        _run.Application.History.Check();
        if (_commandsUntilCrash == 0)
        {
            throw new RejectedException(RejectReason.NotLeader, "The outcome was lost with the leadership.");
        }
    }

    private void Mirror(Machine machine, bool isFull)
    {
        Note($"mirror on machine {Array.IndexOf(_machines, machine)}");
        byte[][] unreplicated =
        [
            .. machine
                .Files.Walk()
                .Select(static inode => inode.Data)
                .Where(data => data.Length > 0 && !_replicated.Contains(XxHash3.HashToUInt64(data))),
        ];
        if (isFull)
        {
            machine.Mirror!.CompareAll(CancellationToken.None);
        }
        else
        {
            machine.Mirror!.Update(CancellationToken.None);
        }

        ClearDatabasePaths(machine);
        byte[][] kept =
        [
            .. machine
                .Files.Walk()
                .Concat(machine.Files.Aside.Select(static each => each.File))
                .Select(static inode => inode.Data),
        ];
        ModelCheck.True(
            Array.TrueForAll(unreplicated, kept.Contains),
            "a file that was never replicated must not be lost"
        );
        ModelCheck.True(
            machine.IsEdited || machine.Files.Aside.TrueForAll(static each => each.IsUnconfirmed),
            "only an outside change may raise an alert"
        );
        if (isFull || !machine.IsEdited)
        {
            string[] databases = [.. _log.Machine.Tree.ListDatabases().Select(static path => path.ToString())];
            CheckEqual(machine, databases, "the mirror must equal the tree");
        }
    }

    private void CheckEqual(Machine machine, string[] skipped, string rule)
    {
        string[] local =
        [
            .. machine
                .Files.Walk()
                .Where(inode => !skipped.Contains(inode.Path, StringComparer.Ordinal))
                .Select(static inode => Describe(inode.Path, $"{inode.Kind}", inode.Attributes, inode.Data)),
        ];
        string[] tree =
        [
            .. _log.ListTree(default)
                .Where(each => !skipped.Contains(each.Path, StringComparer.Ordinal))
                .Select(each => Describe(each.Path, $"{each.Entry.Kind}", each.Entry.Attributes, _log.Read(each.Path))),
        ];
        ModelCheck.True(
            local.SequenceEqual(tree, StringComparer.Ordinal),
            $"{rule}: local {string.Join(", ", local.Except(tree, StringComparer.Ordinal))}; tree "
                + string.Join(", ", tree.Except(local, StringComparer.Ordinal))
        );

        static string Describe(string path, string kind, EntryAttributes attributes, byte[]? data) =>
            $"{path} {kind} {attributes.Mode} {attributes.ModifiedNs} {XxHash3.HashToUInt64(data):x}";
    }

    private sealed class Machine(ModelFileSystem files)
    {
        internal ModelFileSystem Files => files;

        internal MemoryDisk Disk { get; } = new();

        internal SyncContext? Context { get; set; }

        internal TreeMirror? Mirror { get; set; }

        internal bool IsEdited { get; set; }
    }

    private sealed record ActiveRun(Machine Machine, DirectorySync Sync, ModelApplication Application, PageRun Pages)
    {
        internal ModelSupervisor Supervisor { get; } = new(Machine.Files);

        internal ModelSyncs Syncs { get; } = new(Sync, Application.History, Machine.Context!.Time);

        /// <summary>The commit that is waiting for its barrier.</summary>
        internal (Task<string?> Barrier, int State, TaskCompletionSource<string?> Outcome)? Waiting { get; set; }

        /// <summary>The commits of the current turn, of which only the last can be unfinished.</summary>
        internal List<Task> Commits { get; } = [];

        /// <summary>The number of rounds in the current turn.</summary>
        internal int Rounds { get; set; }

        /// <summary>Handles a hint or a sync. A sync has no path, as if the file's first name were gone.</summary>
        internal void Deliver(ModelMessage message)
        {
            if (message.SyncedState is { } state)
            {
                Sync.AddSynced((ulong)message.Number);
                Syncs.Begin(state);
            }
            else
            {
                Sync.Add(message.Hint, message.Number, TreePath.Of(message.Path));
            }
        }
    }
}
