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
/// The logger is application code, so it is called in this actor's own turns, in event order. Events that can occur in
/// bursts are rate-limited to one per second, backing off to about one per minute.
/// </remarks>
internal sealed partial class NodeEvents : Actor
{
    private static readonly TimeSpan QuietMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan QuietMax = TimeSpan.FromSeconds(64);

    private readonly NamingLogger _logger;
    private readonly NodeId _node;
    private readonly NodeClock _clock;
    private readonly Lock _gate = new();
    private readonly Dictionary<(int Id, NetworkEventKind? Kind, NodeId? Peer), Storm> _storms = [];
    private List<Action<ILogger>> _lines = [];
    private List<Action<ILogger>> _writing = [];

    internal NodeEvents(ILogger logger, NodeId node, NodeScheduler scheduler, INodeFailure failure, NodeClock clock)
        : base(scheduler, failure) => (_logger, _node, _clock) = (new NamingLogger(logger), node, clock);

    /// <summary>Records a node's announced name and address, so that messages can show them.</summary>
    internal void SetName(NodeId node, string announced) => _logger.SetName(node, announced);

    internal void Leads(GroupId group, Term term) => Write(logger => Log.Leads(logger, _node, group, term));

    /// <param name="group">The group.</param>
    /// <param name="term">The node's current term.</param>
    /// <param name="why">The reason, as a clause to embed in the message.</param>
    internal void LeadsNoMore(GroupId group, Term term, string why) =>
        Write(logger => Log.LeadsNoMore(logger, _node, group, why, term));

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

    internal void Members(GroupId group, LogIndex index, Membership members) =>
        Write(logger => Log.Members(logger, _node, group, members, index));

    internal void SnapshotTaken(GroupId group, Snapshot snapshot) =>
        Write(logger => Log.SnapshotTaken(logger, _node, group, snapshot.Last, snapshot.Bytes));

    internal void SnapshotSent(GroupId group, EntryId last, NodeId asker) =>
        Write(logger => Log.SnapshotSent(logger, _node, group, last, asker));

    internal void SnapshotInstalled(GroupId group, EntryId last) =>
        Write(logger => Log.SnapshotInstalled(logger, _node, group, last));

    internal void Alarmed(GroupAlarmKind kind, string message, Exception? thrown = null) =>
        Write(
            kind == GroupAlarmKind.StatesDiffer
                ? logger => Log.Differs(logger, message)
                : logger => Log.Halted(logger, message, thrown)
        );

    internal void DiskFull(GroupId group) => Write(logger => Log.DiskFull(logger, _node, group));

    internal void DiskHealed(GroupId group) => Write(logger => Log.DiskHealed(logger, _node, group));

    internal void Flushed(FlushReport flush)
    {
        if (flush.Elapsed > StatusExplanation.SlowFlush && RateLimit(1211) is { } omitted)
        {
            Write(logger =>
                Log.SlowFlush(logger, _node, flush.Elapsed.TotalMilliseconds, flush.Bytes, Since(omitted, "were slow "))
            );
        }
    }

    internal void AppliedSlowly(GroupId group, LogIndex last, TimeSpan elapsed)
    {
        if (RateLimit(1212) is { } omitted)
        {
            Write(logger =>
                Log.SlowApply(logger, _node, group, last, elapsed.TotalMilliseconds, Since(omitted, "were slow "))
            );
        }
    }

    internal void Overloaded(GroupId group, long queued)
    {
        if (RateLimit(1213) is { } omitted)
        {
            Write(logger => Log.Overloaded(logger, _node, group, queued, Since(omitted, "were refused ")));
        }
    }

    internal void ClockIsAhead(GroupId group, TimeSpan ahead) =>
        Write(logger => Log.ClockIsAhead(logger, _node, group, ahead.TotalSeconds));

    /// <summary>Logs an exception from an application callback.</summary>
    internal void CallbackThrew(Exception thrown)
    {
        if (RateLimit(1215) is { } omitted)
        {
            Write(logger => Log.CallbackThrew(logger, _node, thrown, Since(omitted, "")));
        }
    }

    internal void NotJoined(GroupId group, string why) => Write(logger => Log.NotJoined(logger, _node, group, why));

    /// <param name="group">The group.</param>
    /// <param name="shortage">The under-replicated entries, or null if the shortage is over.</param>
    internal void CopiesChanged(GroupId group, CopyShortage? shortage)
    {
        if (RateLimit(shortage is null ? 1218 : 1217) is not { } omitted)
        {
            return;
        }

        string since = Since(omitted, "");
        Write(
            shortage is { } found
                ? logger => Log.CopiesMissing(logger, _node, group, found.Explain(), since)
                : logger => Log.CopiesComplete(logger, _node, group, since)
        );
    }

    internal void Noted(GroupId group, string what)
    {
        if (RateLimit(1220) is { } omitted)
        {
            Write(logger => Log.Noted(logger, _node, group, what, Since(omitted, "")));
        }
    }

    internal void LinkUp(NodeId peer) => Write(logger => Log.LinkUp(logger, _node, peer));

    internal void LinkDown(NodeId peer, string why) => Write(logger => Log.LinkDown(logger, _node, peer, why));

    internal void LinkRefused(NodeId peer, HelloRefusal refusal)
    {
        if (RateLimit(1303, peer: peer) is { } omitted)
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
                    Since(omitted, "")
                )
            );
        }
    }

    internal void Happened(NetworkEvent what)
    {
        // Rate-limit each kind separately, so that a load balancer's probes can't hide refused connections. Limit per
        // peer only for failed links, whose peers we chose; in other events an unauthenticated client can claim any
        // node ID.
        if (RateLimit(1304, what.Kind, what.Kind == NetworkEventKind.LinkFailed ? what.Node : null) is { } omitted)
        {
            Write(logger =>
                Log.Network(logger, _node, what.Kind, what.Remote, $"{what.Text.TrimEnd('.')}.", Since(omitted, ""))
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

    // Returns the number of events suppressed since the last one that was logged, or null if this one is suppressed
    // too.
    private long? RateLimit(int line, NetworkEventKind? kind = null, NodeId? peer = null)
    {
        Instant now = _clock.Now;
        (int, NetworkEventKind?, NodeId?) id = (line, kind, peer);
        lock (_gate)
        {
            if (!_storms.TryGetValue(id, out Storm storm))
            {
                storm = new Storm(now, TimeSpan.Zero, 0);
            }
            else if (now < storm.Until)
            {
                _storms[id] = storm with { Omitted = storm.Omitted + 1 };
                return null;
            }

            // A burst is over once there were no events for twice the last suppression interval.
            bool goesOn = now < storm.Until + (storm.Quiet * 2);
            TimeSpan quiet =
                !goesOn ? QuietMin
                : storm.Quiet * 2 < QuietMax ? storm.Quiet * 2
                : QuietMax;
            _storms[id] = new Storm(now + quiet, quiet, 0);
            return storm.Omitted;
        }
    }

    private static string Since(long omitted, string what) =>
        omitted == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" {omitted} more {what}since the last line.");

    private void Write(Action<ILogger> line)
    {
        lock (_gate)
        {
            _lines.Add(line);
        }

        Schedule();
    }

    /// <param name="Until">The time until which events are suppressed.</param>
    /// <param name="Quiet">The length of the current suppression interval.</param>
    /// <param name="Omitted">The number of suppressed events.</param>
    private readonly record struct Storm(Instant Until, TimeSpan Quiet, long Omitted);

    private static partial class Log
    {
        [LoggerMessage(1101, LogLevel.Error, "{Reason}")]
        internal static partial void Halted(ILogger logger, string reason, Exception? thrown);

        [LoggerMessage(1102, LogLevel.Error, "{Reason}")]
        internal static partial void Differs(ILogger logger, string reason);

        [LoggerMessage(1201, LogLevel.Information, "{Node} leads {Group} in {Term}.")]
        internal static partial void Leads(ILogger logger, NodeId node, GroupId group, Term term);

        [LoggerMessage(1202, LogLevel.Information, "{Node} leads {Group} no more: {Why}. It is in {Term} now.")]
        internal static partial void LeadsNoMore(ILogger logger, NodeId node, GroupId group, string why, Term term);

        [LoggerMessage(1203, LogLevel.Information, "{Node} follows {Leader} in {Group}, {Term}.")]
        internal static partial void Follows(ILogger logger, NodeId node, NodeId leader, GroupId group, Term term);

        [LoggerMessage(
            1204,
            LogLevel.Information,
            "{Node} hasn't heard the leader of {Group} for {Silence} ms. The nodes elect another one, in {Term}."
        )]
        internal static partial void Leaderless(ILogger logger, NodeId node, GroupId group, Term term, long silence);

        [LoggerMessage(
            1205,
            LogLevel.Information,
            "{Node}: the members of {Group} are {Members}, by the configuration at index {Index}."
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
            "{Node} has taken a snapshot of {Group} up to {Last}, {Bytes} bytes."
        )]
        internal static partial void SnapshotTaken(
            ILogger logger,
            NodeId node,
            GroupId group,
            EntryId last,
            long bytes
        );

        [LoggerMessage(1207, LogLevel.Information, "{Node} sends its snapshot of {Group} up to {Last} to {Asker}.")]
        internal static partial void SnapshotSent(
            ILogger logger,
            NodeId node,
            GroupId group,
            EntryId last,
            NodeId asker
        );

        [LoggerMessage(
            1208,
            LogLevel.Information,
            "{Node} has taken its state of {Group} from a snapshot up to {Last}."
        )]
        internal static partial void SnapshotInstalled(ILogger logger, NodeId node, GroupId group, EntryId last);

        [LoggerMessage(
            1209,
            LogLevel.Error,
            "{Node}: the disk is full. Commands to {Group} are refused, and reads that need the newest writes may wait."
        )]
        internal static partial void DiskFull(ILogger logger, NodeId node, GroupId group);

        [LoggerMessage(1210, LogLevel.Information, "{Node}: the disk has space again, and {Group} takes commands.")]
        internal static partial void DiskHealed(ILogger logger, NodeId node, GroupId group);

        [LoggerMessage(1211, LogLevel.Warning, "{Node}: a flush of {Bytes} bytes took {Milliseconds:0} ms.{Since}")]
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
            "{Node}: the state machine of {Group} took {Milliseconds:0} ms for a batch up to {Last}.{Since}"
        )]
        internal static partial void SlowApply(
            ILogger logger,
            NodeId node,
            GroupId group,
            LogIndex last,
            double milliseconds,
            string since
        );

        [LoggerMessage(1213, LogLevel.Warning, "{Node} refuses writes to {Group}: {Queued} bytes wait already.{Since}")]
        internal static partial void Overloaded(ILogger logger, NodeId node, GroupId group, long queued, string since);

        [LoggerMessage(
            1214,
            LogLevel.Error,
            "{Node}: its wall clock is {Seconds} s ahead of those of most voters of {Group}. It leaves leading to others; set the clock."
        )]
        internal static partial void ClockIsAhead(ILogger logger, NodeId node, GroupId group, double seconds);

        [LoggerMessage(
            1215,
            LogLevel.Error,
            "{Node}: code of the application threw when it was told that leadership has changed, or of an alarm.{Since}"
        )]
        internal static partial void CallbackThrew(ILogger logger, NodeId node, Exception thrown, string since);

        [LoggerMessage(1216, LogLevel.Warning, "{Node} hasn't joined {Group} yet, and tries on. {Reason}")]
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
            "{Node}: as many voters as should have all confirmed writes of {Group} in full again.{Since}"
        )]
        internal static partial void CopiesComplete(ILogger logger, NodeId node, GroupId group, string since);

        [LoggerMessage(
            1219,
            LogLevel.Information,
            "{Node} was to hand {Group} over to {Target}, and that has ended: {Outcome}."
        )]
        internal static partial void Transferred(
            ILogger logger,
            NodeId node,
            GroupId group,
            NodeId target,
            TransferOutcome outcome
        );

        [LoggerMessage(1221, LogLevel.Information, "{Node} stands for election in {Group}, {Term}.")]
        internal static partial void Stands(ILogger logger, NodeId node, GroupId group, Term term);

        [LoggerMessage(1220, LogLevel.Warning, "{Node}, {Group}: {What}{Since}")]
        internal static partial void Noted(ILogger logger, NodeId node, GroupId group, string what, string since);

        [LoggerMessage(1301, LogLevel.Information, "{Node} is connected to {Peer}.")]
        internal static partial void LinkUp(ILogger logger, NodeId node, NodeId peer);

        [LoggerMessage(1302, LogLevel.Warning, "{Node} has lost its connection to {Peer}: {Reason}")]
        internal static partial void LinkDown(ILogger logger, NodeId node, NodeId peer, string reason);

        [LoggerMessage(
            1303,
            LogLevel.Warning,
            "{Peer} refuses the connection of {Node} ({Code}: we said {Said}, it has {Held}). {Reason}{Since}"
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
    }
}
