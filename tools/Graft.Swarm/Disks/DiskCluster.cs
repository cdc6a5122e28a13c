using System.Globalization;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>Starts, kills and calls the nodes of one seed. Their byte limits are scaled down to units.</summary>
internal sealed class DiskCluster : IDisposable
{
    private const int Unit = DiskPlan.Unit;

    private readonly WorldMeters _meters = new();
    private readonly Action<string>? _trace;

    internal DiskCluster(DiskPlan plan, ulong seed, Action<string>? trace)
    {
        (Random, _trace) = (new SeededRandom(seed), trace);
        Loop = new WorldLoop(Random.Fork()) { TurnEnded = OnTurnEnded };
        var network = new SimulatedNetworkOptions
        {
            LatencyMax = TimeSpan.FromMilliseconds(2),
            SlowPerMille = 5,
            SlowMax = TimeSpan.FromMilliseconds(50),
            SplitPerMille = 0,
        };
        Network = new SimulatedNetwork(Loop, Random.Fork(), network);
        for (int i = 1; i <= plan.Nodes; i++)
        {
            long capacity = (long)(i == 1 ? plan.FirstCapacity : plan.Capacity) * Unit;
            Nodes.Add(new DiskNode($"n{i}", new SimulatedDisk(Random.Fork()), capacity));
        }
    }

    internal SeededRandom Random { get; }

    internal WorldLoop Loop { get; }

    internal SimulatedNetwork Network { get; }

    internal List<DiskNode> Nodes { get; } = [];

    /// <inheritdoc cref="DatabaseLifecycle.Seal"/>
    internal Func<HostedDatabase, CancellationToken, Task>? Seal { get; set; }

    /// <summary>Overrides <see cref="NodeOptions.TrailingEntries"/>.</summary>
    internal ulong? TrailingEntries { get; init; }

    /// <inheritdoc cref="NodeSeams.ActiveGroupsMax"/>
    internal int? ActiveGroupsMax { get; init; }

    /// <inheritdoc cref="SqliteOptions.StatementRules"/>
    internal SqlRules? StatementRules { get; init; }

    /// <summary><see cref="SqliteOptions.HoldsConversion"/> for the nodes that start from now on.</summary>
    internal bool HoldsConversion { get; set; }

    /// <summary>How often each event has occurred.</summary>
    internal Dictionary<string, long> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>The leader, or any node if there is none.</summary>
    internal DiskNode Leader => Nodes.Find(static node => node.Database?.Group.IsElected == true) ?? DrawNode();

    public void Dispose()
    {
        Nodes.ForEach(EndProcess);
        _meters.Dispose();
    }

    internal void Run(Func<Task> story)
    {
        var ended = new TaskCompletionSource();
        Loop.Root.Start(async () =>
        {
            await story();
            ended.SetResult();
        });
        Loop.RunUntil(ended.Task, TimeSpan.FromHours(1));
    }

    internal DiskNode DrawNode() => Nodes[Random.Next(0, Nodes.Count - 1)];

    internal Task DelayAsync(int milliseconds) => Task.Delay(TimeSpan.FromMilliseconds(milliseconds), Loop.Root.Time);

    internal void Record(string name, string details)
    {
        Counts[name] = Counts.GetValueOrDefault(name) + 1;
        Trace($"{name}: {details}");
    }

    internal void Start(DiskNode node)
    {
        var process = new SimulatedProcess(Loop, node.Name, origin: 0);
        node.Process = process;
        Network.Return(node.Name);
        process.Start(() => RunNodeAsync(node, process));
    }

    internal void Kill(DiskNode node, bool losesPower)
    {
        EndProcess(node);
        Network.Lose(node.Name, isDark: false);
        if (losesPower)
        {
            node.Disk.Crash(CrashMode.Drawn);
        }
        else
        {
            node.Disk.Kill();
        }
    }

    /// <summary>Makes a call in a node's process.</summary>
    /// <returns>The error, or null on success.</returns>
    internal async Task<Exception?> CallAsync(DiskNode node, Func<SqliteDatabase, Task> call)
    {
        if (node.Database is not { } database)
        {
            return new IOException($"{node.Name} is down.");
        }

        var ended = new TaskCompletionSource<Exception?>();
        node.Process!.Start(async () =>
        {
            try
            {
                await call(database);
                ended.SetResult(null);
            }
            catch (Exception failure) when (failure is GraftException or SqliteException or DatabaseException)
            {
                ended.SetResult(failure);
            }
        });
        while (!ended.Task.IsCompleted && node.Database == database)
        {
            await DelayAsync(20);
        }

        return ended.Task.IsCompleted ? await ended.Task : new IOException($"{node.Name} was killed.");
    }

    private static void EndProcess(DiskNode node)
    {
        if (node.Process is not { } process)
        {
            return;
        }

        process.Die();
        node.Disk.Die();

        // Only to release SQLite's memory. In the dead process, no continuation can reach the restarted disk.
        SynchronizationContext? before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(process);
        foreach (SqliteStateMachine machine in node.Host?.Machines ?? [])
        {
            _ = machine.DisposeAsync().AsTask();
        }

        SynchronizationContext.SetSynchronizationContext(before);
        (node.Process, node.Host, node.Database) = (null, null, null);
    }

    private async Task RunNodeAsync(DiskNode node, SimulatedProcess process)
    {
        var options = new NodeOptions
        {
            Listen = node.Address,
            Found = node == Nodes[0] && !node.WasWiped,
            ForceNew = true,
            SegmentBytes = 16 * Unit,
            SnapshotLogBytes = 64 * Unit,
            LogCacheBytes = 64 * Unit,
            CommandBytesMax = 2 * Unit,
            Logger = new MarkLogger(CountSnapshot, _trace is null ? null : line => Trace($"{node.Name} {line}")),
        };
        foreach (DiskNode seed in Nodes.Take(node.WasWiped ? Nodes.Count : 1).Where(each => each != node))
        {
            options.Join.Add(seed.Address);
        }

        options.TrailingEntries = TrailingEntries ?? options.TrailingEntries;
        var seams = new NodeSeams
        {
            Disk = node.Disk,
            MeasureDisk = node.Measure,
            Time = process.Time,
            Seed = Random.NextUInt64(),
            Network = Network.At(node.Name),
            Context = process,
            Meters = _meters,
            ActiveGroupsMax = ActiveGroupsMax,
            FlushTime = () => Random.Next(TimeSpan.Zero, TimeSpan.FromMilliseconds(4)),
        };
        DatabaseHost host = node.Host = new DatabaseHost(
            new SqliteOptions
            {
                Directory = "/",
                Disk = new DiskFolder(node.Disk, "sqlite"),
                Inline = true,
                Time = process.Time,
                StatementRules = StatementRules,
                HoldsConversion = HoldsConversion,
                WalBytesMax = 16 * Unit,
                OnDiskFull = () =>
                {
                    node.Overdraw();
                    return true;
                },
            },
            node
        );
        host.Lifecycle.Seal = Seal;
        seams = seams with { GroupDeleted = host.OnDeleted, ListStoredGroups = host.ListStored };
        GraftNode started = await GraftNode.StartAsync(options, seams, host.CreateMachine, CancellationToken.None);
        host.Attach(started);
        node.Database = host.All[0].Database;
        if (StatementRules is not null)
        {
            _ = node.Database.KeepAgreedAsync(host.All[0].Closed);
        }

        Exception? failure = await started.Failed;
        Loop.Fail($"invariant violated: no node stops by itself: {node.Name} {failure?.Message}", failure?.ToString());
    }

    private void CountSnapshot(string logEvent)
    {
        if (logEvent == nameof(NodeMark.SnapshotInstalled))
        {
            Record("snapshot installed", "");
        }
    }

    private static bool HasStatementsUnderNewerRules(DiskNode node) =>
        node.Host?.Default is { Replication: ReplicationMode.Statements, InForce: { } engine }
        && RuleSetLabel.NumberIn(engine.Description) > RuleSets.LastForStatements.Number;

    private void OnTurnEnded(SimulatedProcess process)
    {
        Nodes.ForEach(static node => node.EnforceCapacity());
        if (Nodes.Find(HasStatementsUnderNewerRules) is { } node)
        {
            Loop.Fail($"invariant violated: statements are never replicated under newer rules: {node.Name}", "");
        }

        if (process.Escaped is { } escaped)
        {
            Loop.Fail($"{process.Name} failed: {escaped.Message}", escaped.ToString());
        }
    }

    private void Trace(string message) =>
        _trace?.Invoke(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{Loop.Elapsed.TotalSeconds, 8:0.000} "
                    + $"[{string.Join(' ', Nodes.Select(static node => node.Disk.UsedBytes / Unit))}] {message}"
            )
        );
}
