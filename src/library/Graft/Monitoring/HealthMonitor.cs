using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Evaluates the cluster's health for this node's console, log, metrics and probes. Thread-safe.</summary>
internal sealed class HealthMonitor(NodeRuntime runtime, FactCollector collector, MemberWatch members)
{
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    // An older evaluation says nothing about the present: the monitor is stuck, or the node has stopped.
    private static readonly TimeSpan AgeMax = Interval * 3;

    // These limit the work that probes and scrapes cause, and how long a dead peer delays them.
    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private readonly SharedRun<HealthSample> _refresh = new();
    private readonly Instant _started = runtime.Clock.Now;
    private HealthSample? _latest;
    private Instant _latestAt;

    /// <summary>Adds the facts that only the node's host knows.</summary>
    internal Func<ClusterFacts, ClusterFacts> Supplement { private get; set; } = static facts => facts;

    /// <summary>The latest evaluation, or null if there is no recent one and the health is unknown.</summary>
    internal HealthSample? Latest => Find(AgeMax);

    /// <summary>Evaluates the health now.</summary>
    /// <param name="reusesReports">Whether the members' reports may be a few seconds old.</param>
    internal async Task<HealthSample> SampleAsync(bool reusesReports = false)
    {
        GroupActor first = runtime.Find(GroupRegistry.First)
            ?? throw new RejectedException(RejectReason.NoSuchGroup, "This node doesn't host the default group.");
        Task<IReadOnlyList<MemberReport>> reporting = reusesReports
            ? members.PollAsync(hasLeader: first.View.Leader is not null)
            : members.QueryAsync();
        (GroupStatus status, ClusterFacts facts) = await collector.CollectAsync(first, reporting);
        IReadOnlyList<MemberReport> reports = await reporting;
        var health = HealthReport.Evaluate(Supplement(facts with { Age = runtime.Clock.Now - _started }));
        lock (_gate)
        {
            HealthProblem[] problems = HealthProblem.Track(
                health.Conditions,
                _latest?.Problems ?? [],
                runtime.Clock.Time.GetUtcNow()
            );
            _latestAt = runtime.Clock.Now;
            return _latest = new HealthSample(status, reports, health, problems);
        }
    }

    /// <summary>Updates <see cref="Latest"/> unless it is fresh, and waits briefly for the result.</summary>
    internal Task RefreshAsync() => RefreshAsync(RefreshTimeout);

    /// <summary>Evaluates the health periodically if the log or the metrics have a reader.</summary>
    internal async Task RunAsync(CancellationToken stopping)
    {
        var log = new HealthLog(line => runtime.Events?.Write(line));
        while (true)
        {
            await Task.Delay(Interval, runtime.Clock.Time, stopping);
            if (runtime.Events is not null || runtime.Meters.Health.IsObserved)
            {
                await ContextTasks.WaitAsync(RefreshAsync(Interval), stopping);
                if (Find(Interval) is { } sample)
                {
                    log.Record(sample.Problems, runtime.Clock.Now - _started);
                }
            }
        }
    }

    private Task RefreshAsync(TimeSpan timeout) =>
        Find(Freshness) is null
            ? BoundedWait.ForAsync(_refresh.JoinAsync(() => SampleAsync()), timeout, runtime.Clock.Time)
            : Task.CompletedTask;

    private HealthSample? Find(TimeSpan ageMax)
    {
        lock (_gate)
        {
            return runtime.Clock.Now - _latestAt <= ageMax && !runtime.Failed.IsCompleted ? _latest : null;
        }
    }
}
