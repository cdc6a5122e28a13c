using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>Runs the jobs of a program on the node that leads.</summary>
/// <remarks>
/// The cluster remembers each run before it begins and when it has ended. So the next leader knows what is due, what
/// was
/// missed, and which run its predecessor didn't bring to an end.
/// </remarks>
internal sealed partial class Scheduler(
    IEnumerable<ScheduledJob> jobs, GraftCoordination coordination, IServiceScopeFactory scopes,
    ILogger<Scheduler> logger)
    : LeaderService
{
    private const int MissedMax = 1000;

    // Timers take no longer times, and a clock may be set in the meantime.
    private static readonly TimeSpan LookInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    // A run whose token is cancelled needs a moment to end.
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(10);

    // Well above what the clocks of leaders differ by (NodeOptions.ClockBound).
    private static readonly TimeSpan ClockDifferenceMax = TimeSpan.FromMinutes(1);

    // Deployments may last for as long. Until then a job that this program lacks may be on its way.
    private static readonly TimeSpan RemovalPatience = TimeSpan.FromMinutes(10);

    private readonly ScheduledJob[] _jobs = [.. jobs];

    // What this node does for each job since it led last. A job that doesn't end then holds up itself alone.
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

        await coordination.Time.PauseAsync(RemovalPatience, ended);
        await ForgetRemovedAsync(term.Fence, group, ended);
        await Task.Delay(Timeout.InfiniteTimeSpan, coordination.Time, ended);
    }

    // One after the other: no run of a job begins before the last one has ended. Each job has its own failures.
    private async Task RunAsync(Turn turn, Task before, CancellationToken ended)
    {
        if (!before.IsCompleted)
        {
            Task telling = TellOfWaitingAsync(turn.Job, before, ended);
            await before;
            await telling;
        }

        while (!ended.IsCancellationRequested)
        {
            try
            {
                JobState? state = await WriteAsync(turn, turn.Say(ScheduleStep.Defined, $"{turn.Job.Times}"), ended);
                while (state is not null)
                {
                    state = await RunNextAsync(turn, state, ended);
                }

                return;
            }
            catch (OperationCanceledException) when (ended.IsCancellationRequested)
            {
                // The next leader goes on.
            }
#pragma warning disable CA1031 // The others go on, and so does this one.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                Log.Broken(logger, turn.Job.Name, failure);
                await coordination.Time.PauseAsync(LookInterval, ended);
            }
        }
    }

    private async Task TellOfWaitingAsync(ScheduledJob job, Task before, CancellationToken ended)
    {
        await coordination.Time.PauseAsync(EndPatience, ended);
        if (!before.IsCompleted)
        {
            Log.Waiting(logger, job.Name);
        }
    }

    // A job that no program has any more begins anew if one has it again. Without this, the times of all the months
    // in between would count as missed.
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
            // The next leader looks.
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

    // Null if there is nothing more to do here.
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
            // A node whose clock was far ahead may have led. What it wrote is yet to come, and says nothing.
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

        ScheduleCommand begin = turn.Say(ScheduleStep.Began)
            with { Due = due, Missed = missed.Length, Node = turn.Node };
        if (await WriteAsync(turn, begin, ended) is not { } begun)
        {
            return null;
        }

        // Another node may have begun while this one heard that its own entry is in the log.
        ended.ThrowIfCancellationRequested();
        string failure = await RunOnceAsync(turn.Job, due, missed, isRepeated, begun.Fence, ended);
        ended.ThrowIfCancellationRequested();
        return await WriteAsync(turn, turn.Say(ScheduleStep.Ended, failure), ended);
    }

    private async Task<DateTimeOffset?> UntilDueAsync(
        JobTimes times, DateTimeOffset after, DateTimeOffset since, CancellationToken ended)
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

            // Timers know whole milliseconds, and one that fired too early would be set again and again.
            TimeSpan left = next - now + TimeSpan.FromMilliseconds(1);
            await Task.Delay(left < LookInterval ? left : LookInterval, coordination.Time, ended);
        }
    }

    // The last times before the one that is run for, in their order.
    private static ImmutableArray<DateTimeOffset> Missed(
        JobTimes times, DateTimeOffset since, DateTimeOffset due, DateTimeOffset after, int max)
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

    // Why it has failed; empty if it hasn't.
    private async Task<string> RunOnceAsync(
        ScheduledJob job, DateTimeOffset due, ImmutableArray<DateTimeOffset> missed, bool isRepeated,
        FencingNumber fence, CancellationToken ended)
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
#pragma warning disable CA1031 // The job is the application's, and this is what it's told of it.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Log.Failed(logger, job.Name, due, failure);
            string text = $"{failure.GetType().Name}: {failure.Message}";
            return text.Length <= ScheduleCommand.TextMax ? text : text[..ScheduleCommand.TextMax];
        }
    }

    // The state of the job behind the command; null if a later leader has written already.
    private Task<JobState?> WriteAsync(Turn turn, ScheduleCommand command, CancellationToken ended) =>
        WriteAsync(turn.Group, command, ended);

    private async Task<JobState?> WriteAsync(GraftGroup group, ScheduleCommand command, CancellationToken ended)
    {
        while (true)
        {
            try
            {
                WriteResult written = await group.WriteAsync(
                    command.Encode(), new WriteOptions { IsLocalOnly = true }, ended);
                return SchedulePart.ReadAnswer(written.Answer);
            }
            catch (GraftException)
            {
                // It's safe to say again. If another node leads, the token ends this.
                await Task.Delay(RetryPause, coordination.Time, ended);
            }
        }
    }

    /// <summary>A job while this node leads.</summary>
    private sealed record Turn(ScheduledJob Job, FencingNumber Term, GraftGroup Group)
    {
        internal ulong Node => Group.Leader?.Value ?? 0;

        internal ScheduleCommand Say(ScheduleStep step, string text = "") => new(step, Term, Job.Name, text);
    }

    private static partial class Log
    {
        [LoggerMessage(2004, LogLevel.Error, "The job {Job}, due at {Due}, has failed.")]
        internal static partial void Failed(ILogger logger, string job, DateTimeOffset due, Exception failure);

        [LoggerMessage(
            2006,
            LogLevel.Warning,
            "A run of the job {Job} goes on, though its token was cancelled when this node didn't lead any more. The "
                + "next one waits for its end.")]
        internal static partial void Waiting(ILogger logger, string job);

        [LoggerMessage(2007, LogLevel.Error, "The schedule can't go on with the job {Job}, and tries again soon.")]
        internal static partial void Broken(ILogger logger, string job, Exception failure);
    }
}
