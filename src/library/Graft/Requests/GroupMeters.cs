using System.Diagnostics;
using Graft.Consensus;

namespace Graft;

/// <summary>Records a group's metrics and traces its writes.</summary>
internal sealed class GroupMeters
{
    internal const string SourceName = "graft";

    private const string Outcome = "graft.outcome";

    private static readonly ActivitySource Source = new(SourceName);

    private readonly NodeMeters _node;
    private readonly TimeProvider _time;

    internal GroupMeters(NodeMeters node, GroupId group, TimeProvider time)
    {
        (_node, _time, Executions) = (node, time, new ExecutionCounters(time));
        Tag = new KeyValuePair<string, object?>("graft.group", group.ToString());
    }

    internal KeyValuePair<string, object?> Tag { get; }

    internal NodeMeters Node => _node;

    internal ExecutionCounters Executions { get; }

    /// <summary>
    /// Starts measuring a command. A forwarded command is traced and timed end to end by the forwarding node.
    /// </summary>
    internal void Begin(PendingWrite write)
    {
        if (write.Form != WriteForm.Command)
        {
            return;
        }

        if (write.Hops == 0 && Source.HasListeners())
        {
            write.Trace = Trace();
        }

        if (
            _node.WriteDuration.Enabled
            || _node.QueueDuration.Enabled
            || _node.CommitDuration.Enabled
            || write.Trace is not null
        )
        {
            (write.Meters, write.BegunAt) = (this, _time.GetTimestamp());
        }
    }

    /// <summary>Records that a write was appended to this node's log.</summary>
    internal void Append(PendingWrite write)
    {
        if (write.Meters is not null)
        {
            write.AppendedAt = _time.GetTimestamp();
            AddEvent(write.Trace, "appended");
            _node.QueueDuration.RecordSafely(Seconds(write.BegunAt, write.AppendedAt), Tag);
        }
    }

    /// <summary>Records that a quorum has the log up to the given index.</summary>
    internal void Commit(Queue<PendingWrite> undecided, LogIndex commit)
    {
        foreach (PendingWrite write in undecided)
        {
            if (write.Entry.Index > commit)
            {
                return;
            }

            if (write is { Meters: not null, AppendedAt: not 0 })
            {
                AddEvent(write.Trace, "committed");
                _node.CommitDuration.RecordSafely(Seconds(write.AppendedAt, _time.GetTimestamp()), Tag);
                write.AppendedAt = 0;
            }
        }
    }

    /// <summary>Records a write's outcome, just before the caller is notified.</summary>
    internal void End(PendingWrite write, Exception? failure)
    {
        string outcome = Describe(failure, "committed");
        if (write.Hops == 0)
        {
            _node.WriteDuration.RecordSafely(Seconds(write.BegunAt, _time.GetTimestamp()), Tag, new(Outcome, outcome));
        }

        if (write.Trace is { } trace)
        {
            write.Trace = null;
            trace.SetTag(Outcome, outcome);
            trace.SetStatus(failure is null ? ActivityStatusCode.Ok : ActivityStatusCode.Error, failure?.Message);
            trace.SetEndTime(_time.GetUtcNow().UtcDateTime);
            Activity? current = Activity.Current;
            trace.End();
            Activity.Current = current;
        }
    }

    internal void Begin(PendingRead read)
    {
        if (_node.ReadDuration.Enabled)
        {
            (read.Meters, read.BegunAt) = (this, _time.GetTimestamp());
        }
    }

    /// <summary>Returns the timestamp for <see cref="EndCall"/>, or null if reads aren't measured.</summary>
    internal long? BeginCall() => _node.ReadDuration.Enabled ? _time.GetTimestamp() : null;

    /// <summary>Records a SQL client's call as a read.</summary>
    internal void EndCall(long? begunAt, ReadConsistencyKind level, Exception? failure)
    {
        if (begunAt is { } start)
        {
            RecordRead(Seconds(start, _time.GetTimestamp()), level, failure);
        }
    }

    internal void End(PendingRead read, Exception? failure) =>
        RecordRead(Seconds(read.BegunAt, _time.GetTimestamp()), read.Level, failure);

    /// <summary>Records a read that had nothing to wait for.</summary>
    internal void RecordImmediateRead(ReadConsistencyKind level) => RecordRead(seconds: 0, level, failure: null);

    private void RecordRead(double seconds, ReadConsistencyKind level, Exception? failure) =>
        _node.ReadDuration.RecordSafely(
            seconds,
            Tag,
            new("graft.read.level", Describe(level)),
            new(Outcome, Describe(failure, "answered"))
        );

    /// <summary>Whether any listener needs commit latencies. If not, they are not tracked.</summary>
    internal bool WantsCommits => _node.CommitDuration.Enabled || Source.HasListeners();

    // Always measured, once per batch, because slow batches are also logged.
    internal void Begin(ApplyWork work) => work.BegunAt = _time.GetTimestamp();

    /// <returns>The time taken to apply the batch.</returns>
    internal TimeSpan End(ApplyWork work)
    {
        TimeSpan elapsed = _time.GetElapsedTime(work.BegunAt, work.EndedAt);
        _node.ApplyDuration.RecordSafely(elapsed.TotalSeconds, Tag);
        _node.ApplyEntries.RecordSafely(work.Entries.Count, Tag);
        return elapsed;
    }

    // Don't make the new activity the caller's current one: the caller continues when the call returns, which may be
    // long before the write completes.
    private Activity? Trace()
    {
        Activity? current = Activity.Current;
        Activity? trace = Source.Begin("graft.write");
        trace?.SetStartTime(_time.GetUtcNow().UtcDateTime);
        trace?.SetTag(Tag.Key, Tag.Value);
        Activity.Current = current;
        return trace;
    }

    private void AddEvent(Activity? trace, string stage) =>
        trace?.AddEvent(new ActivityEvent(stage, _time.GetUtcNow()));

    private double Seconds(long from, long until) => _time.GetElapsedTime(from, until).TotalSeconds;

    private static string Describe(Exception? failure, string success) =>
        failure switch
        {
            null => success,
            RejectedException or ReadFailedException => "rejected",
            OperationCanceledException => "cancelled",
            UnknownOutcomeException or SessionExpiredException => "unknown",
            _ => "failed",
        };

    private static string Describe(ReadConsistencyKind level) =>
        level switch
        {
            ReadConsistencyKind.Linearizable => "linearizable",
            ReadConsistencyKind.Lease => "lease",
            ReadConsistencyKind.Bounded => "bounded",
            ReadConsistencyKind.AtLeast => "at_least",
            _ => "local",
        };
}
