using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Simulates whole nodes and their callers for one seed: first with injected faults, then with the cluster healed.
/// </summary>
/// <remarks>docs/internals/simulation.md describes the scenarios and the checks.</remarks>
internal sealed class NodeWorld
{
    private readonly NodeRunSettings _settings;
    private readonly NodeWorldOptions _options;
    private readonly WorldLoop _loop;
    private readonly RunLog _log;
    private readonly CommandHistory _history;
    private readonly SimulatedCluster _cluster;
    private readonly NodeLifecycle _lifecycle;
    private readonly FaultSchedule _schedule;
    private readonly NodeHost _host;
    private readonly BlockedPoolChecks _poolChecks;
    private readonly ClusterBootstrap _bootstrap;
    private readonly FaultPhase _faultPhase;
    private readonly HealingPhase _healingPhase;
    private readonly CopyScenario _copies;
    private readonly DataLossPhase _dataLossPhase;
    private readonly OutageScenario _outage;
    private readonly MajorityLossScenario _majorityLoss;
    private readonly ShutdownScenario _shutdown;
    private readonly RecoveryScenario _recovery;

    private NodeWorld(ulong seed, NodeRunSettings settings, WorldMeters meters)
    {
        var random = new SeededRandom(seed);
        _settings = settings;
        _options = new NodeWorldOptions(random.Fork(), settings.ReplicatesEffects)
        {
            Rollouts = new RolloutPlan(new SeededRandom(~seed), settings),
            IsCrowded = seed % 13 == 12,
        };
        _loop = new WorldLoop(random.Fork());
        var network = new SimulatedNetwork(_loop, random.Fork(), _options.Network);
        var streams = new RandomStreams(random);
        var phase = new RunPhase();
        _log = new RunLog(_loop, settings.Trace);
        _history = new CommandHistory(_loop) { Truncated = length => settings.Subject?.Forget(length) };

        _cluster = new SimulatedCluster(_history);
        var calls = new CallTracker(_loop, _log, _history);
        var waiter = new ClusterWaiter(_loop, _history, _cluster, calls);
        var storageChecks = new StorageChecks(_loop, settings, _log, _cluster);
        _lifecycle = new NodeLifecycle(_loop, network, _options, settings, phase, streams, _log, _cluster, calls)
        {
            Starting = storageChecks.CheckMembers,
            RunNode = RunNodeAsync,
        };
        _loop.TurnEnded = _lifecycle.OnTurnEnded;

        var admin = new AdminRequests(_log);
        var clients = new SimulatedClients(_loop, network, _options, streams);
        var requests = new CheckedRequests(_options, settings, _log, _history, calls);
        var leaderRequests = new LeaderRequests(_loop, streams, _history, _cluster, waiter, requests);
        var groups = new OtherGroups(_loop, _options, phase, streams, _log, _cluster, calls, waiter);

        var networkFaults = new NetworkFaults(_loop, network, _options, streams, _log, _cluster);
        var diskFaults = new DiskFaults(_loop, _options, settings, streams, _log, _cluster);
        var sequences = new FaultSequences(
            _loop,
            _options,
            phase,
            streams,
            _log,
            _cluster,
            _lifecycle,
            admin,
            requests,
            networkFaults,
            diskFaults
        );
        var membershipFaults = new MembershipFaults(_loop, _options, phase, streams, _log, _cluster, calls, _lifecycle);
        _schedule = new FaultSchedule(_loop, _options, settings, phase, streams, _log);
        var injector = new FaultInjector(
            _loop,
            settings,
            streams,
            _log,
            _cluster,
            _lifecycle,
            admin,
            groups,
            networkFaults,
            diskFaults,
            sequences,
            membershipFaults
        );

        var multiStep = new MultiStepCalls(settings, phase, _log, _history, calls, requests, sequences.DisturbWrite);
        var callers = new Callers(
            _loop,
            _options,
            settings,
            phase,
            streams,
            _history,
            _cluster,
            calls,
            clients,
            requests,
            multiStep
        );

        var majorityCheck = new MajorityCheck(_loop, network, _options, phase, _log, _history, _cluster, waiter);
        var removalCheck = new RemovalCheck(_loop, _log);
        var clientChecks = new ClientChecks(
            _loop,
            _options,
            settings,
            streams,
            _history,
            _cluster,
            waiter,
            clients,
            requests
        );
        var rolloutChecks = new RolloutChecks(_loop, network, _options, _log, _cluster, waiter);
        _poolChecks = new BlockedPoolChecks(_loop, network, _options, _log, _cluster, waiter);

        var alarms = new AlarmHandler(_loop, _options, settings, streams, _log, _lifecycle);
        var configurator = new NodeConfigurator(_loop, network, _options, meters, phase, streams, _log, alarms);
        var machines = new MachineFactory(
            _loop,
            _options,
            settings,
            phase,
            streams,
            _log,
            _history,
            groups,
            sequences.DisturbWrite
        );
        _host = new NodeHost(
            _loop,
            _options,
            settings,
            phase,
            streams,
            _log,
            _cluster,
            _lifecycle,
            diskFaults,
            storageChecks,
            removalCheck,
            configurator,
            machines
        );

        var retirement = new MemberRetirement(_loop, _log, _cluster, waiter, _lifecycle, clients, requests);
        var effectsScenario = new EffectsScenario(
            _loop,
            _options,
            streams,
            _log,
            _history,
            _cluster,
            calls,
            waiter,
            requests
        );
        var minorityDown = new MinorityDownScenario(
            _loop,
            _options,
            streams,
            _log,
            _history,
            _cluster,
            waiter,
            _lifecycle,
            requests,
            leaderRequests,
            groups,
            networkFaults,
            diskFaults
        );
        _bootstrap = new ClusterBootstrap(
            _options,
            settings,
            streams,
            _history,
            _cluster,
            waiter,
            _lifecycle,
            requests
        );
        _faultPhase = new FaultPhase(
            _loop,
            settings,
            phase,
            calls,
            callers,
            groups,
            _schedule,
            injector,
            majorityCheck
        );
        _healingPhase = new HealingPhase(
            _loop,
            settings,
            phase,
            _log,
            _cluster,
            waiter,
            admin,
            groups,
            injector,
            clientChecks,
            rolloutChecks,
            retirement,
            effectsScenario
        );
        _dataLossPhase = new DataLossPhase(
            _loop,
            settings,
            streams,
            _log,
            _history,
            _cluster,
            waiter,
            _lifecycle,
            leaderRequests,
            groups,
            diskFaults,
            minorityDown
        );
        _copies = new CopyScenario(
            _loop,
            network,
            settings,
            streams.Copies,
            _log,
            _cluster,
            waiter,
            _lifecycle,
            leaderRequests,
            groups,
            configurator,
            machines
        );
        _outage = new OutageScenario(_loop, network, streams, _log, _cluster, waiter, clients, clientChecks);
        _majorityLoss = new MajorityLossScenario(
            _loop,
            network,
            _options,
            settings,
            phase,
            streams,
            _log,
            _cluster,
            waiter,
            _lifecycle,
            clients,
            requests,
            leaderRequests,
            callers,
            diskFaults
        );
        _shutdown = new ShutdownScenario(_loop, network, _cluster, waiter, _lifecycle, admin, clients, storageChecks);
        _recovery = new RecoveryScenario(
            _loop,
            _options,
            settings,
            phase,
            streams,
            _log,
            _history,
            _cluster,
            waiter,
            _lifecycle,
            clients,
            requests,
            callers
        );
    }

    /// <summary>Runs one seed to completion, or until the first violation.</summary>
    public static NodeSeedReport Run(ulong seed, NodeRunSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        using var meters = new WorldMeters();
        var world = new NodeWorld(seed, settings, meters);
        var over = new TaskCompletionSource();
        world._loop.Root.Start(() => world.PlayGuardedAsync(over));
        world._loop.RunUntil(over.Task, TimeSpan.FromSeconds(settings.Seconds + 600));
        foreach (SimulatedNode node in world._cluster.Nodes.Where(static node => node.Tested is not null))
        {
            // These nodes outlived the run, and their state machines may hold another library's unmanaged resources.
            world._lifecycle.KillProcess(node);
        }

        world._log.Trace("world", world._loop.Failure is { } failure ? $"FAILED {failure}" : "run passed");
        return new NodeSeedReport
        {
            Seed = seed,
            Options = settings.Subject?.Pages is { } pages
                ? $"{pages.Description}, {world._options}"
                : world._options.ToString(),
            Turns = world._loop.Turns,
            Simulated = world._loop.Elapsed,
            Digest = world._loop.Digest,
            Acknowledged = world._history.Acknowledged,
            ReadsServed = world._history.Reads,
            Faults = world._log.Faults,
            Marks = world._log.Marks,
            FaultsDrawn = world._schedule.FaultsDrawn,
            Failure = world._loop.Failure,
            Where = world._loop.Where,
        };
    }

    private async Task PlayGuardedAsync(TaskCompletionSource over)
    {
        try
        {
            await PlayAsync(over.Task);
        }
#pragma warning disable CA1031 // Any exception fails this seed only.
        catch (Exception crash)
#pragma warning restore CA1031
        {
            _loop.Fail($"{crash.GetType().Name}: {crash.Message}", crash.StackTrace);
        }

        over.TrySetResult();
    }

    private async Task PlayAsync(Task run)
    {
        await _bootstrap.RunAsync();
        await _faultPhase.PlayAsync(run);
        await _healingPhase.PlayAsync();
        await _poolChecks.CheckBlockedPoolsAsync();
        await _copies.PlayAsync();
        await _dataLossPhase.PlayAsync();
        if (_settings.EndsInOutage)
        {
            await _outage.PlayAsync();
            return;
        }

        if (await _majorityLoss.PlayAsync())
        {
            return;
        }

        if (_settings.Subject is { } subject)
        {
            foreach (
                SimulatedNode node in _cluster
                    .Members.Where(static node => node is { Tested: not null, Kind: not MemberKind.Witness })
                    .ToArray()
            )
            {
                await node.InvokeAsync(async _ => await node.Tested!.ExamineAsync());
            }

            await subject.ValidateAsync(_history, _loop.Root.Time);
        }

        await _poolChecks.CheckBlockedTransferAsync();
        await _shutdown.PlayAsync();
        await _recovery.PlayAsync();
    }

    // The host ends and restarts nodes through the lifecycle, so the lifecycle is created first and calls back.
    private Task RunNodeAsync(SimulatedNode node, SimulatedProcess process) => _host.RunAsync(node, process);
}
