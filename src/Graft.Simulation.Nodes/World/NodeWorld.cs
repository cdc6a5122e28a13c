using System.ComponentModel;
using System.Globalization;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Simulates whole nodes and their callers for one seed: first with injected faults, then with the cluster healed.
/// </summary>
/// <remarks>docs/internals/simulation.md describes the scenarios and the checks.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class NodeWorld
{
    private static readonly TimeSpan HealTime = TimeSpan.FromSeconds(90);

    private readonly NodeWorldOptions _options;
    private readonly NodeRunSettings _settings;
    private readonly SeededRandom _acts;
    private readonly SeededRandom _seeds;
    private readonly WorldLoop _loop;
    private readonly SimulatedNetwork _network;
    private readonly CommandHistory _history;
    private readonly WorldMeters _meters;
    private readonly List<SimulatedNode> _nodes = [];
    private readonly SortedDictionary<string, long> _tally = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _marks = new(StringComparer.Ordinal);
    private bool _isCalm = true;
    private bool _isOver;

    private NodeWorld(ulong seed, NodeRunSettings settings, WorldMeters meters)
    {
        var random = new SeededRandom(seed);
        _options = new NodeWorldOptions(random.Fork(), settings.ReplicatesEffects)
        {
            Rollouts = new RolloutPlan(new SeededRandom(~seed), settings),
        };
        (_settings, _meters) = (settings, meters);
        _loop = new WorldLoop(random.Fork()) { TurnEnded = OnTurnEnded };
        _network = new SimulatedNetwork(_loop, random.Fork(), _options.Network);
        _acts = random.Fork();
        (_faultSeeds, _faults) = (random.Fork(), random.Fork());
        _seeds = random.Fork();
        _losses = random.Fork();
        _stateFaults = random.Fork();
        _history = new CommandHistory(_loop) { Truncated = length => settings.Subject?.Forget(length) };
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
        foreach (SimulatedNode node in world._nodes.Where(static node => node.Tested is not null))
        {
            // These nodes outlived the run, and their state machines may hold another library's unmanaged resources.
            world.KillProcess(node);
        }

        world.Trace("world", world._loop.Failure is { } failure ? $"FAILED {failure}" : "run passed");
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
            Faults = world._tally,
            Marks = world._marks,
            FaultsDrawn = world._faultsDrawn,
            Failure = world._loop.Failure,
            Where = world._loop.Where,
        };
    }

    private async Task PlayGuardedAsync(TaskCompletionSource over)
    {
        try
        {
            await PlayAsync();
        }
#pragma warning disable CA1031 // Any exception fails this seed only.
        catch (Exception crash)
#pragma warning restore CA1031
        {
            _loop.Fail($"{crash.GetType().Name}: {crash.Message}", crash.StackTrace);
        }

        over.TrySetResult();
    }

    private async Task PlayAsync()
    {
        await BootstrapAsync();
        _servedAt = _loop.Now;
        _loop.Observe(_options.ElectionTimeout / 2, CheckMajority);
        _isCalm = false;
        StartCallers();
        _loop.Root.Start(WatchCallsAsync);
        _loop.Root.Start(InjectFaultsAsync);
        await DelayAsync(TimeSpan.FromSeconds(_settings.Seconds));

        Trace("world", "phase 2: faults stop, and the cluster must recover");
        _isCalm = true;
        HealAll();
        await UntilAsync(
            () => _nodes.TrueForAll(static node => node.IsRetired || node.Running is not null),
            "all nodes must be running again"
        );
        if (_settings.Subject is { } rotten)
        {
            await RepairStatesAsync(rotten);
        }

        await RetireRemovedAsync();
        await UntilAsync(HasLeader, "all nodes must follow one leader");
        _callers.AreDone = true;
        await UntilAsync(() => _callers.Open.Count == 0, "all calls must complete");
        await CheckRolloutsAsync();
        await PlayEffectsAsync();
        await SettleAllAsync();
        await WriteLastAsync();
        await UntilAsync(HaveConverged, "all nodes must reach the same state");
        await SettleGroupsAsync();
        await CheckIdleAsync();
        await CheckBlockedPoolsAsync();
        await PlayLossesAsync();
        if (_settings.EndsInOutage)
        {
            await PlayOutageAsync();
        }

        if (_settings.EndsInOutage || await PlayMajorityLossAsync())
        {
            _isOver = true;
            return;
        }

        if (_settings.Subject is { } subject)
        {
            foreach (
                SimulatedNode node in Members
                    .Where(static node => node is { Tested: not null, Kind: not MemberKind.Witness })
                    .ToArray()
            )
            {
                await InvokeOnAsync(node, async _ => await node.Tested!.ExamineAsync());
            }

            await subject.ValidateAsync(_history, _loop.Root.Time);
        }

        await CheckBlockedTransferAsync();
        await StopAllAsync();
        CompareDisks();
        await PlayRecoveryAsync();
        _isOver = true;
    }

    private Task DelayAsync(TimeSpan time) => Task.Delay(time, _loop.Root.Time, CancellationToken.None);

    /// <summary>
    /// Returns a random duration that is usually below <c>mean</c>, and occasionally up to five times as long.
    /// </summary>
    private static TimeSpan Around(SeededRandom random, TimeSpan mean) =>
        random.Next(TimeSpan.Zero, random.Chance(150) ? mean * 5 : mean);

    private async Task UntilAsync(Func<bool> holds, string expectation)
    {
        TimeSpan limit = _loop.Elapsed + HealTime;
        while (!holds())
        {
            if (_loop.Elapsed > limit)
            {
                _loop.Fail(
                    $"invariant violated: within {HealTime.TotalSeconds} s without new faults, {expectation} "
                        + $"({Describe()})"
                );
            }

            await DelayAsync(TimeSpan.FromMilliseconds(20));
        }
    }

    private void Mark(NodeMark name) => Mark(name.ToString());

    private void Mark(EffectsMark name) => Mark(name.ToString());

    private void Mark(string name) => _marks[name] = _marks.GetValueOrDefault(name) + 1;

    private int DrawDrift() => _options.DriftMax == 0 ? 0 : _seeds.Next(0, _options.DriftMax * 2) - _options.DriftMax;

    private void Count(string name) => _tally[name] = _tally.GetValueOrDefault(name) + 1;

    private void Trace(string source, string message)
    {
        if (_settings.Trace is { } trace)
        {
            trace(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{_loop.Elapsed.TotalMilliseconds, 10:0.000} {source, -8} {message}"
                )
            );
        }
    }
}
