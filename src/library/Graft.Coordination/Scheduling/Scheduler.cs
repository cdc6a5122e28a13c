using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>Runs an application's jobs on the leader.</summary>
/// <remarks>
/// The start and the end of each run are recorded in the log. The next leader therefore knows which runs are due, which
/// were missed, and which the previous leader left unfinished.
/// </remarks>
internal sealed partial class Scheduler(
    IEnumerable<ScheduledJob> jobs,
    GraftCoordination coordination,
    IServiceScopeFactory scopes,
    ILogger<Scheduler> logger
) : LeaderService
{
    private const int MissedMax = 1000;

    // Wake regularly, because timers have a maximum duration and the clock may be adjusted.
    private static readonly TimeSpan PollInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    // The time that a canceled run gets to finish before a warning is logged.
    private static readonly TimeSpan CancelGracePeriod = TimeSpan.FromSeconds(10);

    // Well above the clock skew between leaders (NodeOptions.ClockBound).
    private static readonly TimeSpan ClockDifferenceMax = TimeSpan.FromMinutes(1);

    // A deployment may take this long. Until then, a job that this application doesn't define may belong to a release
    // that is being rolled out.
    private static readonly TimeSpan RemovalDelay = TimeSpan.FromMinutes(10);

    private readonly ScheduledJob[] _jobs = [.. jobs];

    // Each job's task from this node's latest term as leader. A job that ignores cancellation blocks only its own next
    // run.
    private readonly Dictionary<string, Task> _running = new(StringComparer.Ordinal);

    internal override IEnumerable<string> Work => _jobs.Select(static job => $"The job '{job.Name}'");

    internal override async Task FinishAsync()
    {
        foreach (Task job in _running.Values)
        {
            await job;
        }
    }

    protected internal override async Task ExecuteAsync(LeaderTerm term, CancellationToken ended)
    {
        GraftGroup group = await coordination.Member!.FindAsync(ended);
        foreach (ScheduledJob job in _jobs)
        {
            Task before = _running.GetValueOrDefault(job.Name, Task.CompletedTask);
            _running[job.Name] = RunAsync(new Turn(job, term.Fence, group), before, ended);
        }

        await coordination.Time.PauseAsync(RemovalDelay, ended);
        await ForgetRemovedAsync(term.Fence, group, ended);
        await Task.Delay(Timeout.InfiniteTimeSpan, coordination.Time, ended);
    }

    // Runs one job sequentially: a run never starts before the previous one has finished. Failures don't affect other
    // jobs.
    private async Task RunAsync(Turn turn, Task before, CancellationToken ended)
    {
        if (!before.IsCompleted)
        {
            Task warning = WarnIfStuckAsync(turn.Job, before, ended);
            await before;
            await warning;
        }

        while (!ended.IsCancellationRequested)
        {
            try
            {
                JobState? state = await WriteAsync(
                    turn,
                    turn.NewCommand(ScheduleStep.Defined, $"{turn.Job.Times}"),
                    ended
                );
                while (state is not null)
                {
                    state = await RunNextAsync(turn, state, ended);
                }

                return;
            }
            catch (OperationCanceledException) when (ended.IsCancellationRequested)
            {
                // The next leader takes over.
            }
#pragma warning disable CA1031 // Log and retry, without affecting other jobs.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                Log.Broken(logger, turn.Job.Name, failure);
                await coordination.Time.PauseAsync(PollInterval, ended);
            }
        }
    }

    private async Task WarnIfStuckAsync(ScheduledJob job, Task before, CancellationToken ended)
    {
        await coordination.Time.PauseAsync(CancelGracePeriod, ended);
        if (!before.IsCompleted)
        {
            Log.Waiting(logger, job.Name);
        }
    }

    // Marks jobs that this application no longer defines as removed, so that their schedule restarts if they are added
    // again. Otherwise all occurrences in between would count as missed.
    private async Task ForgetRemovedAsync(FencingNumber term, GraftGroup group, CancellationToken ended)
    {
        List<(string, JobState)> known;
        try
        {
            QueryResult read = await group.QueryAsync(SchedulePart.AllJobs, ReadConsistency.Local, default, ended);
            known = SchedulePart.ReadJobs(read.Answer);
        }
        catch (GraftException)
        {
            // Leave this to the next leader.
            return;
        }

        foreach ((string name, JobState state) in known)
        {
            if (state.Times == JobTimes.None || _jobs.Any(job => job.Name == name))
            {
                continue;
            }

            var removed = new ScheduleCommand(ScheduleStep.Ended, term, name, "The program doesn't have it any more.");
            if (state.IsRunning)
            {
                await WriteAsync(group, removed, ended);
            }

            await WriteAsync(group, removed with { Step = ScheduleStep.Defined, Text = JobTimes.None }, ended);
        }
    }

    // Returns null if the job has no further occurrence, or a later leader has taken over.
    private async Task<JobState?> RunNextAsync(Turn turn, JobState state, CancellationToken ended)
    {
        bool isRepeated = state.IsRunning;
        DateTimeOffset due = state.Due;
        ImmutableArray<DateTimeOffset> missed;
        if (isRepeated)
        {
            missed = Missed(turn.Job.Times, state.Since, due, DateTimeOffset.MinValue, state.Missed);
        }
        else
        {
            // Ignore times in the future, which were written by a leader whose clock was far ahead.
            DateTimeOffset clock = coordination.Time.GetUtcNow();
            DateTimeOffset latest = clock + ClockDifferenceMax;
            DateTimeOffset after = new[] { due, state.Since }.Where(time => time <= latest).DefaultIfEmpty().Max();
            after = after == default ? clock : after;
            if (await UntilDueAsync(turn.Job.Times, after, state.Since, ended) is not { } now)
            {
                return null;
            }

            due = turn.Job.Times.Last(now, state.Since) ?? now;
            missed = Missed(turn.Job.Times, state.Since, due, after, MissedMax);
        }

        ScheduleCommand begin = turn.NewCommand(ScheduleStep.Began) with
        {
            Due = due,
            Missed = missed.Length,
            Node = turn.Node,
        };
        if (await WriteAsync(turn, begin, ended) is not { } begun)
        {
            return null;
        }

        // Another node may have become leader while we waited for our write.
        ended.ThrowIfCancellationRequested();
        string failure = await RunOnceAsync(turn.Job, due, missed, isRepeated, begun.Fence, ended);
        ended.ThrowIfCancellationRequested();
        return await WriteAsync(turn, turn.NewCommand(ScheduleStep.Ended, failure), ended);
    }

    private async Task<DateTimeOffset?> UntilDueAsync(
        JobTimes times,
        DateTimeOffset after,
        DateTimeOffset since,
        CancellationToken ended
    )
    {
        if (times.Next(after, since) is not { } next)
        {
            return null;
        }

        while (true)
        {
            DateTimeOffset now = coordination.Time.GetUtcNow();
            if (now >= next)
            {
                return now;
            }

            // Add a millisecond, because timers have millisecond resolution, and a timer that fired early would be
            // rearmed repeatedly.
            TimeSpan left = next - now + TimeSpan.FromMilliseconds(1);
            await Task.Delay(left < PollInterval ? left : PollInterval, coordination.Time, ended);
        }
    }

    // Returns the most recent occurrences before the due one, oldest first.
    private static ImmutableArray<DateTimeOffset> Missed(
        JobTimes times,
        DateTimeOffset since,
        DateTimeOffset due,
        DateTimeOffset after,
        int max
    )
    {
        var missed = new List<DateTimeOffset>();
        DateTimeOffset earlier = due;
        while (missed.Count < max && times.Last(earlier.AddTicks(-1), since) is { } last && last > after)
        {
            missed.Add(last);
            earlier = last;
        }

        missed.Reverse();
        return [.. missed];
    }

    // Returns the error text, or an empty string on success.
    private async Task<string> RunOnceAsync(
        ScheduledJob job,
        DateTimeOffset due,
        ImmutableArray<DateTimeOffset> missed,
        bool isRepeated,
        FencingNumber fence,
        CancellationToken ended
    )
    {
        try
        {
            await using AsyncServiceScope scope = scopes.CreateAsyncScope();
            await job.Run(new ScheduledRun(job.Name, due, missed, isRepeated, fence, scope.ServiceProvider), ended);
            return "";
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            throw;
        }
#pragma warning disable CA1031 // Application code may throw anything, and we record the failure.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Log.Failed(logger, job.Name, due, failure);
            string text = $"{failure.GetType().Name}: {failure.Message}";
            return text.Length <= ScheduleCommand.TextMax ? text : text[..ScheduleCommand.TextMax];
        }
    }

    // Returns the job's state after the command, or null if a later leader has already written.
    private Task<JobState?> WriteAsync(Turn turn, ScheduleCommand command, CancellationToken ended) =>
        WriteAsync(turn.Group, command, ended);

    private async Task<JobState?> WriteAsync(GraftGroup group, ScheduleCommand command, CancellationToken ended)
    {
        while (true)
        {
            try
            {
                WriteResult written = await group.WriteAsync(
                    command.Encode(),
                    new WriteOptions { IsLocalOnly = true },
                    ended
                );
                return SchedulePart.ReadResponse(written.Answer);
            }
            catch (GraftException)
            {
                // The command is safe to retry. If we lost leadership, the cancellation token ends the loop.
                await Task.Delay(RetryPause, coordination.Time, ended);
            }
        }
    }

    /// <summary>One job during one of this node's terms as leader.</summary>
    private sealed record Turn(ScheduledJob Job, FencingNumber Term, GraftGroup Group)
    {
        internal ulong Node => Group.Leader?.Value ?? 0;

        internal ScheduleCommand NewCommand(ScheduleStep step, string text = "") => new(step, Term, Job.Name, text);
    }

    private static partial class Log
    {
        [LoggerMessage(2004, LogLevel.Error, "Scheduled job {Job}, due at {Due}, failed.")]
        internal static partial void Failed(ILogger logger, string job, DateTimeOffset due, Exception failure);

        [LoggerMessage(
            2006,
            LogLevel.Warning,
            "Scheduled job {Job} is still running, although its token was canceled when this node lost leadership. "
                + "The next run is waiting for it to finish."
        )]
        internal static partial void Waiting(ILogger logger, string job);

        [LoggerMessage(2007, LogLevel.Error, "Failed to schedule job {Job}. Retrying shortly.")]
        internal static partial void Broken(ILogger logger, string job, Exception failure);
    }
}
