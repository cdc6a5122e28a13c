using System.Globalization;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>
/// Writes a running node's events to the host's logger. docs/reference/events.md lists every event, and a test keeps
/// the two in sync.
/// </summary>
/// <remarks>
/// The logger is application code, and so is called only by this actor, one event at a time and in order. Events that
/// can occur in bursts are rate-limited to one per second, backing off to about one per minute.
/// </remarks>
internal sealed partial class NodeEvents : Actor
{
    // Any disk that is suitable for a log is faster.
    private static readonly TimeSpan UnloggedFlushMax = TimeSpan.FromMilliseconds(100);

    private const int TopicLength = 40;

    private static readonly TimeSpan QuietMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan QuietMax = TimeSpan.FromSeconds(64);

    private readonly NamingLogger _logger;
    private readonly NodeId _node;
    private readonly NodeClock _clock;
    private readonly Lock _gate = new();
    private readonly Dictionary<EventKey, Suppression> _storms = [];
    private List<Action<ILogger>> _lines = [];
    private List<Action<ILogger>> _writing = [];

    internal NodeEvents(ILogger logger, NodeId node, NodeScheduler scheduler, INodeFailure failure, NodeClock clock)
        : base(scheduler, failure) => (_logger, _node, _clock) = (new NamingLogger(logger), node, clock);

    /// <summary>Records a node's announced name and address, so that messages can show them.</summary>
    internal void SetName(NodeId node, string announced) => _logger.SetName(node, announced);

    /// <summary>Sets the function that returns the name of a group's database, so that messages can show it.</summary>
    internal void NameDatabases(Func<GroupId, string?> findName) => _logger.FindDatabase = findName;

    internal void FoundAtStartup(IEnumerable<string> notes)
    {
        foreach (string note in notes)
        {
            Write(logger => Log.Found(logger, _node, note));
        }
    }

    internal void WaitsAfterShorterTimeout(TimeSpan delay) =>
        Write(logger => Log.WaitsAfterShorterTimeout(logger, _node, (long)delay.TotalMilliseconds));

    internal void Leads(GroupId group, Term term) => Write(logger => Log.Leads(logger, _node, group, term));

    /// <param name="group">The group.</param>
    /// <param name="term">The node's current term.</param>
    /// <param name="reason">The reason, as a clause to embed in the message.</param>
    internal void LeadsNoMore(GroupId group, Term term, string reason) =>
        Write(logger => Log.LeadsNoMore(logger, _node, group, reason, term));

    internal void Stands(GroupId group, Term term) => Write(logger => Log.Stands(logger, _node, group, term));

    internal void Transferred(GroupId group, in TransferResult result)
    {
        (NodeId target, TransferOutcome outcome) = result;
        Write(logger => Log.Transferred(logger, _node, group, target, outcome));
    }

    internal void Follows(GroupId group, Term term, NodeId leader) =>
        Write(logger => Log.Follows(logger, _node, leader, group, term));

    /// <param name="group">The group.</param>
    /// <param name="term">The node's current term.</param>
    /// <param name="silence">The time since the node last heard from the leader.</param>
    internal void Leaderless(GroupId group, Term term, TimeSpan silence) =>
        Write(logger => Log.Leaderless(logger, _node, group, term, (long)silence.TotalMilliseconds));

    // Not rate-limited: a suppressed pause could be the one that explains an election, and pauses can't overlap.
    internal void Paused(TimeSpan pause, TimeSpan collecting) =>
        Write(logger => Log.Paused(logger, _node, (long)pause.TotalMilliseconds, (long)collecting.TotalMilliseconds));

    internal void Members(GroupId group, LogIndex index, Membership members) =>
        Write(logger => Log.Members(logger, _node, group, members, index));

    internal void SnapshotTaken(GroupId group, Snapshot snapshot) =>
        Write(logger => Log.SnapshotTaken(logger, _node, group, snapshot.Last, snapshot.Bytes));

    internal void SnapshotSent(GroupId group, EntryId last, NodeId requester) =>
        Write(logger => Log.SnapshotSent(logger, _node, group, last, requester));

    internal void SnapshotInstalled(GroupId group, EntryId last) =>
        Write(logger => Log.SnapshotInstalled(logger, _node, group, last));

    internal void Alarmed(GroupAlarmKind kind, string message, Exception? exception = null) =>
        Write(
            kind switch
            {
                GroupAlarmKind.StatesDiffer => logger => Log.Differs(logger, message),
                GroupAlarmKind.CommandRefused => logger => Log.CommandRefused(logger, message),
                _ => logger => Log.Halted(logger, message, exception),
            }
        );

    internal void ResultsDiffer(NodeId peer, string entries) =>
        Write(logger => Log.ResultsDiffer(logger, _node, peer, entries));

    internal void DiskFull(GroupId group) => Write(logger => Log.DiskFull(logger, _node, group));

    internal void DiskHealed(GroupId group) => Write(logger => Log.DiskHealed(logger, _node, group));

    internal void Flushed(FlushReport flush)
    {
        if (flush.Elapsed > UnloggedFlushMax && RateLimit(1211) is { } omitted)
        {
            Write(logger => Log.SlowFlush(logger, _node, flush.Elapsed.TotalMilliseconds, flush.Bytes, Since(omitted)));
        }
    }

    internal void AppliedSlowly(GroupId group, LogIndex last, TimeSpan elapsed)
    {
        if (RateLimit(1212) is { } omitted)
        {
            Write(logger => Log.SlowApply(logger, _node, group, last, elapsed.TotalMilliseconds, Since(omitted)));
        }
    }

    internal void Overloaded(GroupId group, long queued)
    {
        if (RateLimit(1213) is { } omitted)
        {
            Write(logger => Log.Overloaded(logger, _node, group, queued, Since(omitted)));
        }
    }

    internal void ClockIsAhead(GroupId group, TimeSpan ahead) =>
        Write(logger => Log.ClockIsAhead(logger, _node, group, ahead.TotalSeconds));

    /// <summary>Logs an exception from an application callback.</summary>
    internal void CallbackThrew(Exception exception)
    {
        if (RateLimit(1215) is { } omitted)
        {
            Write(logger => Log.CallbackThrew(logger, _node, exception, Since(omitted)));
        }
    }

    internal void NotJoined(GroupId group, string reason) =>
        Write(logger => Log.NotJoined(logger, _node, group, reason));

    /// <param name="group">The group.</param>
    /// <param name="shortage">The under-replicated entries, or null if the shortage is over.</param>
    internal void CopiesChanged(GroupId group, CopyShortage? shortage)
    {
        if (RateLimit(new EventKey(shortage is null ? 1218 : 1217, Group: group)) is not { } omitted)
        {
            return;
        }

        if (shortage is null)
        {
            // Always log the next shortage, so that the last message never claims enough copies during a shortage.
            EndSuppression(new EventKey(1217, Group: group));
        }

        string since = Since(omitted);
        Write(
            shortage is { } found
                ? logger => Log.CopiesMissing(logger, _node, group, found.Explain(), since)
                : logger => Log.CopiesComplete(logger, _node, group, since)
        );
    }

    internal void Noted(GroupId group, string message)
    {
        // Many notices occur only once, so only a notice of the same kind may suppress one. The first letters identify
        // the kind, whichever indexes the message contains.
        string topic = string.Concat(message.Where(char.IsAsciiLetter).Take(TopicLength));
        if (RateLimit(new EventKey(1220, Group: group, Topic: topic)) is { } omitted)
        {
            Write(logger => Log.Noted(logger, _node, group, message, Since(omitted)));
        }
    }

    internal void TookOver(GroupId group, NodeId leader, int priority) =>
        Write(logger => Log.TookOver(logger, _node, priority, group, leader));

    internal void VersionActivated(GroupId group, int version) =>
        Write(logger => Log.VersionActivated(logger, _node, version, group));

    internal void VersionWaiting(GroupId group, int version, string reason) =>
        Write(logger => Log.VersionWaiting(logger, _node, version, group, reason));

    internal void LinkUp(NodeId peer) => Write(logger => Log.LinkUp(logger, _node, peer));

    internal void LinkDown(NodeId peer, string reason) => Write(logger => Log.LinkDown(logger, _node, peer, reason));

    internal void LinkRefused(NodeId peer, HelloRefusal refusal)
    {
        if (refusal.IsRoutine)
        {
            ConnectionDeferred(peer.ToString(), refusal.ToString());
        }
        else if (RateLimit(1303, peer: peer) is { } omitted)
        {
            Write(logger =>
                Log.LinkRefused(
                    logger,
                    peer,
                    _node,
                    refusal.Code,
                    refusal.Said,
                    refusal.Held,
                    refusal.Text,
                    Since(omitted)
                )
            );
        }
    }

    internal void Happened(NetworkEvent networkEvent)
    {
        if (networkEvent.IsRoutine)
        {
            ConnectionDeferred(networkEvent.Remote, networkEvent.Text);
            return;
        }

        // Rate-limit each kind separately, so that a load balancer's probes can't hide rejected connections. Limit per
        // peer only for failed links, whose peers we chose; in other events an unauthenticated client can claim any
        // node ID.
        if (
            RateLimit(
                1304,
                networkEvent.Kind,
                networkEvent.Kind == NetworkEventKind.LinkFailed ? networkEvent.Node : null
            ) is
            { } omitted
        )
        {
            Write(logger =>
                Log.Network(
                    logger,
                    _node,
                    networkEvent.Kind,
                    networkEvent.Remote,
                    $"{networkEvent.Text.TrimEnd('.')}.",
                    Since(omitted)
                )
            );
        }
    }

    private protected override void RunTurn()
    {
        lock (_gate)
        {
            (_lines, _writing) = (_writing, _lines);
        }

        foreach (Action<ILogger> line in _writing)
        {
            try
            {
                line(_logger);
            }
#pragma warning disable CA1031 // A logging failure must not stop the node.
            catch (Exception)
#pragma warning restore CA1031
            { }
        }

        _writing.Clear();
    }

    private void ConnectionDeferred(string remote, string reason)
    {
        if (RateLimit(1305) is { } omitted)
        {
            Write(logger => Log.ConnectionDeferred(logger, _node, remote, reason, Since(omitted)));
        }
    }

    // Returns the number of events suppressed since the last one that was logged, or null if this one is suppressed
    // too.
    private long? RateLimit(int eventId, NetworkEventKind? kind = null, NodeId? peer = null) =>
        RateLimit(new EventKey(eventId, kind, peer));

    private long? RateLimit(EventKey id)
    {
        Instant now = _clock.Now;
        lock (_gate)
        {
            if (!_storms.TryGetValue(id, out Suppression storm))
            {
                storm = new Suppression(now, TimeSpan.Zero, 0);
            }
            else if (now < storm.Until)
            {
                _storms[id] = storm with { Omitted = storm.Omitted + 1 };
                return null;
            }

            // A burst is over once there were no events for twice the last suppression interval.
            bool continues = now < storm.Until + (storm.Quiet * 2);
            TimeSpan quiet =
                !continues ? QuietMin
                : storm.Quiet * 2 < QuietMax ? storm.Quiet * 2
                : QuietMax;
            _storms[id] = new Suppression(now + quiet, quiet, 0);
            return storm.Omitted;
        }
    }

    private void EndSuppression(EventKey id)
    {
        Instant now = _clock.Now;
        lock (_gate)
        {
            if (_storms.TryGetValue(id, out Suppression storm) && now < storm.Until)
            {
                _storms[id] = storm with { Until = now };
            }
        }
    }

    private protected override void Post(NodeScheduler scheduler) => scheduler.PostCallback(this);

    private static string Since(long omitted) =>
        omitted == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" Similar messages suppressed: {omitted}.");

    /// <summary>Queues an event for the logger.</summary>
    internal void Write(Action<ILogger> line)
    {
        lock (_gate)
        {
            _lines.Add(line);
        }

        Schedule();
    }

    /// <summary>Identifies the events that share a rate limit.</summary>
    private readonly record struct EventKey(
        int Id,
        NetworkEventKind? Kind = null,
        NodeId? Peer = null,
        GroupId? Group = null,
        string? Topic = null
    );

    /// <param name="Until">The time until which events are suppressed.</param>
    /// <param name="Quiet">The length of the current suppression interval.</param>
    /// <param name="Omitted">The number of suppressed events.</param>
    private readonly record struct Suppression(Instant Until, TimeSpan Quiet, long Omitted);

    private static partial class Log
    {
        [LoggerMessage(1003, LogLevel.Warning, "{Node} reported at startup: {Note}")]
        internal static partial void Found(ILogger logger, NodeId node, string note);

        [LoggerMessage(
            1020,
            LogLevel.Information,
            "{Node} waits {Delay} ms before it starts, because its election timeout was lowered and a leader may still "
                + "rely on the previous one."
        )]
        internal static partial void WaitsAfterShorterTimeout(ILogger logger, NodeId node, long delay);

        [LoggerMessage(1101, LogLevel.Error, "{Reason}")]
        internal static partial void Halted(ILogger logger, string reason, Exception? thrown);

        [LoggerMessage(1102, LogLevel.Error, "{Reason}")]
        internal static partial void Differs(ILogger logger, string reason);

        [LoggerMessage(
            1103,
            LogLevel.Error,
            "{Node} and {Peer} returned different results for {Entries}, so their states may have diverged. "
                + "See 'graft help embedded-nodes'."
        )]
        internal static partial void ResultsDiffer(ILogger logger, NodeId node, NodeId peer, string entries);

        [LoggerMessage(1201, LogLevel.Information, "{Node} leads {Group} in {Term}.")]
        internal static partial void Leads(ILogger logger, NodeId node, GroupId group, Term term);

        [LoggerMessage(
            1202,
            LogLevel.Information,
            "{Node} stepped down as the leader of {Group}: {Why}. It is now in {Term}."
        )]
        internal static partial void LeadsNoMore(ILogger logger, NodeId node, GroupId group, string why, Term term);

        [LoggerMessage(1203, LogLevel.Information, "{Node} follows {Leader}, the leader of {Group} in {Term}.")]
        internal static partial void Follows(ILogger logger, NodeId node, NodeId leader, GroupId group, Term term);

        [LoggerMessage(
            1204,
            LogLevel.Information,
            "{Node} has not heard from the leader of {Group} for {Silence} ms. Waiting for an election in {Term}."
        )]
        internal static partial void Leaderless(ILogger logger, NodeId node, GroupId group, Term term, long silence);

        [LoggerMessage(
            1205,
            LogLevel.Information,
            "{Node}: the members of {Group} are now {Members} (membership change at index {Index})."
        )]
        internal static partial void Members(
            ILogger logger,
            NodeId node,
            GroupId group,
            Membership members,
            LogIndex index
        );

        [LoggerMessage(
            1206,
            LogLevel.Information,
            "{Node} created a snapshot of {Group} up to entry {Last} ({Bytes} bytes)."
        )]
        internal static partial void SnapshotTaken(
            ILogger logger,
            NodeId node,
            GroupId group,
            EntryId last,
            long bytes
        );

        [LoggerMessage(
            1207,
            LogLevel.Information,
            "{Node} is sending a snapshot of {Group} up to entry {Last} to {Asker}."
        )]
        internal static partial void SnapshotSent(
            ILogger logger,
            NodeId node,
            GroupId group,
            EntryId last,
            NodeId asker
        );

        [LoggerMessage(1208, LogLevel.Information, "{Node} installed a snapshot of {Group} up to entry {Last}.")]
        internal static partial void SnapshotInstalled(ILogger logger, NodeId node, GroupId group, EntryId last);

        [LoggerMessage(
            1209,
            LogLevel.Error,
            "{Node}: the disk is full. Writes to {Group} are rejected, and reads that need the latest writes may be "
                + "delayed. Free some disk space."
        )]
        internal static partial void DiskFull(ILogger logger, NodeId node, GroupId group);

        [LoggerMessage(
            1210,
            LogLevel.Information,
            "{Node}: disk space is available again, and writes to {Group} are accepted."
        )]
        internal static partial void DiskHealed(ILogger logger, NodeId node, GroupId group);

        [LoggerMessage(
            1211,
            LogLevel.Warning,
            "{Node}: slow fsync: writing {Bytes} bytes to the log took {Milliseconds:0} ms.{Since}"
        )]
        internal static partial void SlowFlush(
            ILogger logger,
            NodeId node,
            double milliseconds,
            long bytes,
            string since
        );

        [LoggerMessage(
            1212,
            LogLevel.Warning,
            "{Node}: the state machine of {Group} took {Milliseconds:0} ms to apply a batch up to index {Last}.{Since}"
        )]
        internal static partial void SlowApply(
            ILogger logger,
            NodeId node,
            GroupId group,
            LogIndex last,
            double milliseconds,
            string since
        );

        [LoggerMessage(
            1213,
            LogLevel.Warning,
            "{Node} is overloaded and is rejecting writes to {Group}: {Queued} bytes are already queued.{Since}"
        )]
        internal static partial void Overloaded(ILogger logger, NodeId node, GroupId group, long queued, string since);

        [LoggerMessage(
            1214,
            LogLevel.Error,
            "{Node}: the wall clock is {Seconds} s ahead of the clocks of most voters of {Group}, so this node "
                + "yields leadership to other nodes. Correct the clock."
        )]
        internal static partial void ClockIsAhead(ILogger logger, NodeId node, GroupId group, double seconds);

        [LoggerMessage(
            1215,
            LogLevel.Error,
            "{Node}: an application callback for a leadership change or an alert threw an exception.{Since}"
        )]
        internal static partial void CallbackThrew(ILogger logger, NodeId node, Exception thrown, string since);

        [LoggerMessage(1216, LogLevel.Warning, "{Node} has not joined {Group} yet and will keep retrying. {Reason}")]
        internal static partial void NotJoined(ILogger logger, NodeId node, GroupId group, string reason);

        [LoggerMessage(1217, LogLevel.Warning, "{Node}, {Group}: {What}{Since}")]
        internal static partial void CopiesMissing(
            ILogger logger,
            NodeId node,
            GroupId group,
            string what,
            string since
        );

        [LoggerMessage(
            1218,
            LogLevel.Information,
            "{Node}: enough voters have full copies of all committed writes of {Group} again.{Since}"
        )]
        internal static partial void CopiesComplete(ILogger logger, NodeId node, GroupId group, string since);

        [LoggerMessage(
            1219,
            LogLevel.Information,
            "{Node}: the leadership transfer of {Group} to {Target} finished with the result {Outcome}."
        )]
        internal static partial void Transferred(
            ILogger logger,
            NodeId node,
            GroupId group,
            NodeId target,
            TransferOutcome outcome
        );

        [LoggerMessage(1221, LogLevel.Information, "{Node} became a candidate for {Group} in {Term}.")]
        internal static partial void Stands(ILogger logger, NodeId node, GroupId group, Term term);

        [LoggerMessage(
            1224,
            LogLevel.Information,
            "{Node} was paused for at least {Milliseconds} ms, including {Collecting} ms of garbage collection."
        )]
        internal static partial void Paused(ILogger logger, NodeId node, long milliseconds, long collecting);

        [LoggerMessage(1222, LogLevel.Error, "{Message}")]
        internal static partial void CommandRefused(ILogger logger, string message);

        [LoggerMessage(1220, LogLevel.Warning, "{Node}, {Group}: {What}{Since}")]
        internal static partial void Noted(ILogger logger, NodeId node, GroupId group, string what, string since);

        [LoggerMessage(
            1230,
            LogLevel.Information,
            "{Node} has leader priority {Priority}, and took over the leadership of {Group} from {Leader}."
        )]
        internal static partial void TookOver(ILogger logger, NodeId node, int priority, GroupId group, NodeId leader);

        [LoggerMessage(1231, LogLevel.Information, "{Node} activated state machine version {Version} in {Group}.")]
        internal static partial void VersionActivated(ILogger logger, NodeId node, int version, GroupId group);

        [LoggerMessage(
            1232,
            LogLevel.Information,
            "{Node} can't activate state machine version {Version} in {Group} yet: {Reason}."
        )]
        internal static partial void VersionWaiting(
            ILogger logger,
            NodeId node,
            int version,
            GroupId group,
            string reason
        );

        [LoggerMessage(1301, LogLevel.Information, "{Node} is connected to {Peer}.")]
        internal static partial void LinkUp(ILogger logger, NodeId node, NodeId peer);

        [LoggerMessage(1302, LogLevel.Warning, "{Node} lost the connection to {Peer}: {Reason}")]
        internal static partial void LinkDown(ILogger logger, NodeId node, NodeId peer, string reason);

        [LoggerMessage(
            1303,
            LogLevel.Warning,
            "{Peer} rejected the connection from {Node} ({Code}: local value {Said}, remote value {Held}). "
                + "{Reason}{Since}"
        )]
        internal static partial void LinkRefused(
            ILogger logger,
            NodeId peer,
            NodeId node,
            RefusalCode code,
            ulong said,
            ulong held,
            string reason,
            string since
        );

        [LoggerMessage(1304, LogLevel.Warning, "{Node}: {Text} ({Kind} {Remote}){Since}")]
        internal static partial void Network(
            ILogger logger,
            NodeId node,
            NetworkEventKind kind,
            string remote,
            string text,
            string since
        );

        [LoggerMessage(
            1305,
            LogLevel.Debug,
            "{Node}: no connection with {Remote} while a node is starting or stopping. {Reason}{Since}"
        )]
        internal static partial void ConnectionDeferred(
            ILogger logger,
            NodeId node,
            string remote,
            string reason,
            string since
        );
    }
}
