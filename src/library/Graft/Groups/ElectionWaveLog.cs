using Graft.Consensus;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>Logs a wave of elections in named groups as one event, instead of several for each. Thread-safe.</summary>
internal sealed partial class ElectionWaveLog(NodeEvents events, NodeId node, DeadlineQueue deadlines) : IDeadline
{
    // The first groups of a wave log their own events, which show the cause. So does an isolated election.
    private const int DetailedGroupsMax = 3;

    // A wave ends after a pause. An endless wave is reported at intervals.
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan DurationMax = TimeSpan.FromSeconds(60);

    private readonly Lock _gate = new();
    private readonly HashSet<GroupId> _detailed = [];
    private readonly Dictionary<GroupId, NodeId?> _leaders = [];
    private Instant _firstAt;
    private Instant _lastAt;

    Instant IDeadline.QueuedFor { get; set; } = Instant.Never;

    private Instant EndsAt => Instant.Earlier(_lastAt + Pause, _firstAt + DurationMax);

    /// <summary>Records a change of a group's leadership, and returns whether the group should log it.</summary>
    internal bool Record(GroupId group, NodeId? leader)
    {
        if (!GroupNames.IsAssigned(group))
        {
            return true;
        }

        Instant now = deadlines.Now;
        bool isDetailed;
        lock (_gate)
        {
            (_firstAt, _lastAt) = (_leaders.Count == 0 ? now : _firstAt, now);
            _leaders[group] = leader;
            isDetailed = _detailed.Contains(group) || (_detailed.Count < DetailedGroupsMax && _detailed.Add(group));
        }

        deadlines.Set(this, now + Pause);
        return isDetailed;
    }

    void IDeadline.OnDeadline()
    {
        Instant next;
        lock (_gate)
        {
            next = EndsAt;
            if (deadlines.Now >= next)
            {
                EndWave();
                return;
            }
        }

        deadlines.Set(this, next);
    }

    private void EndWave()
    {
        if (_leaders.Count > _detailed.Count)
        {
            int groups = _leaders.Count;
            int led = _leaders.Values.Count(leader => leader == node);
            int leaderless = _leaders.Values.Count(static leader => leader is null);
            double seconds = (_lastAt - _firstAt).TotalSeconds;
            events.Write(logger => LogWave(logger, node, groups, seconds, led, leaderless));
        }

        _leaders.Clear();
        _detailed.Clear();
    }

    [LoggerMessage(
        1223,
        LogLevel.Information,
        "{Node}: the leadership of {Databases} databases changed within {Seconds:0.0} s. This node leads {Led} of "
            + "them, and knows no leader for {Leaderless}."
    )]
    private static partial void LogWave(
        ILogger logger,
        NodeId node,
        int databases,
        double seconds,
        int led,
        int leaderless
    );
}
