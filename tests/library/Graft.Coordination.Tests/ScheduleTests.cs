using Graft.Consensus;
using Graft.Tests;

namespace Graft.Coordination.Tests;

/// <summary>Tests the scheduler's guarantees on simulated nodes.</summary>
public sealed class ScheduleTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Each_due_time_is_covered_once_while_nodes_fail(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                List<ScheduledRun> runs = [];
                var jobs = new JobProgram(world, schedule =>
                    schedule.Every(Minute, "job", (run, _) => NoteAsync(runs, run))
                );
                await jobs.StartAsync("a");
                await jobs.StartAsync("b", "a");
                await jobs.StartAsync("c", "a");

                for (int i = 0; i < 4; i++)
                {
                    await world.World.DelayAsync(Minute * 2.5);
                    string leader = world.Nodes.Single(node => node.Value.Group(CoordinationGroup.Id).IsLeader).Key;
                    world.Silence(leader);
                    await world.World.DelayAsync(TimeSpan.FromSeconds(10));
                    await jobs.StopAsync(leader);
                    await jobs.StartAsync(leader);
                }

                DateTimeOffset[] times = [.. runs.SelectMany(static run => run.Missed.Append(run.Due))];
                Assert.Equal(times.Length - 1, (times[^1] - times[0]) / Minute);
                Assert.Equal(times.Distinct().Order(), times);
                Assert.True(times.Length >= 10, $"{times.Length}");
                Assert.Equal(
                    runs.Select(static run => run.Fence).Distinct().Order(),
                    runs.Select(static run => run.Fence)
                );
            },
            seed
        );

    [Fact]
    public void Times_missed_during_downtime_are_reported_to_one_run() =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            var jobs = new JobProgram(world, schedule =>
                schedule.Every(Minute, "job", (run, _) => NoteAsync(runs, run))
            );
            await jobs.StartAsync("a");
            await world.World.UntilAsync(() => runs.Count == 1, "it has run once");
            await jobs.StopAsync("a");
            await world.World.DelayAsync(Minute * 3.5);

            await jobs.StartAsync("a");
            await world.World.UntilAsync(() => runs.Count == 2, "it has run again");

            DateTimeOffset first = runs[0].Due;
            Assert.Equal(first + (Minute * 3), runs[1].Due);
            Assert.Equal([first + Minute, first + (Minute * 2)], runs[1].Missed);
        });

    [Fact]
    public void A_run_whose_node_fails_is_repeated_on_another_one_for_the_same_time() =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            var never = new TaskCompletionSource();
            var jobs = new JobProgram(world, schedule => schedule.Every(Minute, "job", async (run, ended) =>
                {
                    runs.Add(run);
                    await using CancellationTokenRegistration onEnd = ended.Register(() => never.TrySetCanceled(ended));
                    await (runs.Count == 1 ? never.Task : Task.CompletedTask);
                }));
            await jobs.StartAsync("a");
            await jobs.StartAsync("b", "a");
            await jobs.StartAsync("c", "a");
            await world.World.UntilAsync(() => runs.Count == 1, "it runs");

            world.Silence(world.Nodes.Single(node => node.Value.Group(CoordinationGroup.Id).IsLeader).Key);
            await world.World.UntilAsync(() => runs.Count == 2, "it's repeated");

            Assert.Equal((runs[0].Due, true, false), (runs[1].Due, runs[1].IsRepeated, runs[0].IsRepeated));
            Assert.True(runs[1].Fence > runs[0].Fence);
        });

    [Fact]
    public void Long_runs_do_not_overlap_and_their_outcome_is_listed() =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            int running = 0;
            var jobs = new JobProgram(world, schedule => schedule.Every(Minute, "job", async (run, _) =>
                {
                    Assert.Equal(1, ++running);
                    runs.Add(run);
                    await world.World.DelayAsync(Minute * 2.5);
                    running--;
                    throw new InvalidOperationException("No paper.");
                }));
            await jobs.StartAsync("a");
            await world.World.UntilAsync(() => runs.Count == 1, "it runs");
            await using GraftCoordination anybody = GraftCoordination.Of(world.Nodes["a"], world.World.Time);
            JobStatus during = Assert.Single(await new GraftSchedule(anybody).ListAsync());

            await world.World.DelayAsync(Minute * 4);

            Assert.Equal(2, runs.Count);
            Assert.Equal([runs[0].Due + Minute], runs[1].Missed);
            Assert.Equal((null, null), (during.Ended, during.Failure));
            JobStatus after = Assert.Single(await new GraftSchedule(anybody).ListAsync());
            Assert.Equal("InvalidOperationException: No paper.", after.Failure);
            Assert.Equal((1, "every 00:01:00", world.Nodes["a"].Id), (after.Missed, after.Times, after.Node));
        });

    [Fact]
    public void A_time_that_daylight_saving_skips_or_repeats_is_due_once()
    {
        JobTimes times = JobTimes.Cron("30 2 * * *", TimeZoneInfo.FindSystemTimeZoneById("Europe/Zurich"));

        DateTimeOffset skipped = times.Next(new(2026, 3, 28, 12, 0, 0, TimeSpan.Zero), default)!.Value;
        DateTimeOffset first = times.Next(new(2026, 10, 24, 12, 0, 0, TimeSpan.Zero), default)!.Value;
        DateTimeOffset second = times.Next(first, default)!.Value;

        Assert.Equal(new DateTimeOffset(2026, 3, 29, 1, 0, 0, TimeSpan.Zero), skipped);
        Assert.Equal(new DateTimeOffset(2026, 10, 25, 0, 30, 0, TimeSpan.Zero), first);
        Assert.Equal(new DateTimeOffset(2026, 10, 26, 1, 30, 0, TimeSpan.Zero), second);
    }

    [Fact]
    public void A_leader_whose_clock_was_a_day_ahead_keeps_no_job_from_running() =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            var jobs = new JobProgram(world, schedule =>
                schedule.Every(Minute, "job", (run, _) => NoteAsync(runs, run))
            )
            {
                Skew = TimeSpan.FromDays(1),
            };
            await jobs.StartAsync("a");
            await world.World.UntilAsync(() => runs.Count > 0, "it has run for a time to come");
            await jobs.StopAsync("a");

            jobs.Skew = TimeSpan.Zero;
            await jobs.StartAsync("a");

            await world.World.UntilAsync(
                () => runs[^1].Due <= world.World.Time.GetUtcNow(),
                "it runs by the clock that is right"
            );
        });

    [Theory]
    [InlineData("30 2 * * *")]
    [InlineData("30 * * * *")]
    [InlineData("*/20 * * * *")]
    public void Last_agrees_with_Next_across_a_daylight_saving_change(string expression)
    {
        JobTimes times = JobTimes.Cron(expression, TimeZoneInfo.FindSystemTimeZoneById("Europe/Zurich"));
        DateTimeOffset time = new(2026, 3, 28, 0, 0, 0, TimeSpan.Zero);
        DateTimeOffset end = time.AddDays(3);

        while (time < end)
        {
            time = times.Next(time, default)!.Value;

            Assert.Equal(time, times.Last(time, default)!.Value);
            Assert.Equal(time, times.Last(time.AddSeconds(1), default)!.Value);
        }
    }

    [Fact]
    public void An_invalid_schedule_or_duplicate_name_is_rejected_immediately()
    {
        var schedule = new GraftScheduleBuilder();
        schedule.Every(Minute, "job", static (_, _) => Task.CompletedTask);

        Assert.Throws<ArgumentException>(() => schedule.Every(Minute, "job", static (_, _) => Task.CompletedTask));
        Assert.Throws<ArgumentException>(() => schedule.Cron("each day", "other", static (_, _) => Task.CompletedTask));
        Assert.Throws<ArgumentOutOfRangeException>(() =>
            schedule.Every(TimeSpan.Zero, "other", static (_, _) => Task.CompletedTask)
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_run_that_does_not_end_holds_up_no_other_job() =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            var never = new TaskCompletionSource();
            var jobs = new JobProgram(world, schedule =>
                schedule
                    .Every(Minute, "hangs", (_, _) => never.Task)
                    .Every(Minute, "job", (run, _) => NoteAsync(runs, run))
            );
            await jobs.StartAsync("a");
            await jobs.StartAsync("b", "a");
            await jobs.StartAsync("c", "a");
            await world.World.UntilAsync(() => runs.Count == 1, "both have begun");
            GraftGroup group = world.Nodes["a"].Group(CoordinationGroup.Id);
            NodeId first = group.Leader!.Value;
            NodeId other = world.Nodes.Values.First(node => node.Id != first).Id;

            Assert.Equal(TransferOutcome.Succeeded, (await group.TransferLeadershipAsync(other)).Outcome);
            await world.World.UntilAsync(() => runs.Count >= 3, "it runs elsewhere");
            Assert.Equal(TransferOutcome.Succeeded, (await group.TransferLeadershipAsync(first)).Outcome);
            int before = runs.Count;

            await world.World.UntilAsync(() => runs.Count >= before + 2, "it runs where the other one hangs");
            never.SetResult();
        });

    [Fact]
    public void A_job_that_is_never_due_keeps_no_other_one_from_running() =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            var jobs = new JobProgram(world, schedule =>
                schedule
                    .Every(TimeSpan.MaxValue, "never", static (_, _) =>
                        throw new InvalidOperationException("It has run.")
                    )
                    .Every(Minute, "job", (run, _) => NoteAsync(runs, run))
            );
            await jobs.StartAsync("a");

            await world.World.UntilAsync(() => runs.Count == 1, "it runs");
        });

    /// <summary>Neither the due times in between nor an interrupted run are made up for.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public void A_job_that_is_removed_and_added_again_starts_fresh(bool wasRunning) =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            JobProgram With() => new(world, schedule => schedule.Every(Minute, "job", async (run, ended) =>
                    {
                        runs.Add(run);
                        await (wasRunning ? Task.Delay(Minute, world.World.Time, ended) : Task.CompletedTask);
                    }));
            JobProgram program = With();
            await program.StartAsync("a");
            await world.World.UntilAsync(() => runs.Count == 1, "it runs");
            await program.StopAsync("a");
            var without = new JobProgram(world, static schedule =>
                schedule.Every(Minute, "another", static (_, _) => Task.CompletedTask)
            );
            await without.StartAsync("a");
            await world.World.DelayAsync(15 * Minute);
            await without.StopAsync("a");

            DateTimeOffset back = world.World.Time.GetUtcNow();
            await With().StartAsync("a");
            await world.World.UntilAsync(() => runs.Count == 2, "it runs again");

            Assert.Equal((false, 0), (runs[1].IsRepeated, runs[1].Missed.Length));
            Assert.InRange(runs[1].Due - back, Minute, 1.1 * Minute);
        });

    /// <summary>Log time follows the leader's clock, and continues from there after the clock is corrected.</summary>
    [Fact]
    public void A_job_defined_under_a_fast_clock_follows_the_corrected_one() =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            var jobs = new JobProgram(world, schedule =>
                schedule.Every(Minute, "job", (run, _) => NoteAsync(runs, run))
            );
            world.Skews["a"] = TimeSpan.FromHours(8);
            await jobs.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            await jobs.StopAsync("a");
            world.Skews["a"] = TimeSpan.Zero;
            await jobs.StartAsync("a");

            await world.World.DelayAsync(3.5 * Minute);

            Assert.InRange(runs.Count, 3, 4);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_job_runs_on_a_node_that_defines_it() =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            var worker = new JobProgram(world, schedule =>
                schedule.Every(Minute, "job", (run, _) => NoteAsync(runs, run))
            );
            await world.StartAsync("a");
            await worker.StartAsync("b", "a");
            await world.StartAsync("c", "a");
            await using GraftCoordination web = GraftCoordination.Of(world.Nodes["a"], world.World.Time);
            await using GraftCoordination other = GraftCoordination.Of(world.Nodes["c"], world.World.Time);

            await world.World.UntilAsync(() => runs.Count == 1, "it runs");

            Assert.True(world.Nodes["b"].Group(CoordinationGroup.Id).IsLeader);
        });

    /// <summary>A node without coordination can't compare the work, like a node of release 0.4.0.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_preferred_node_takes_over_only_if_it_has_the_leaders_jobs(bool hasCoordination, bool hasJob) =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (name, options) => options.LeaderPriority = name == "b" ? 10 : 0;
            var jobs = new JobProgram(world, static schedule =>
                schedule.Every(Minute, "job", static (_, _) => Task.CompletedTask)
            );
            await jobs.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            CancellationToken leading = await world
                .Nodes["a"]
                .Group(CoordinationGroup.Id)
                .LeadAsync(CancellationToken.None);

            await (hasJob ? jobs.StartAsync("b", "a") : world.StartAsync("b", "a"));
            GraftNode preferred = world.Nodes["b"];
            await using GraftCoordination? web =
                hasCoordination && !hasJob ? GraftCoordination.Of(preferred, world.World.Time) : null;
            await world.World.DelayAsync(Minute);

            Assert.True(preferred.Group().IsLeader);
            Assert.Equal(hasJob, leading.IsCancellationRequested);
            Assert.Equal(!hasCoordination, preferred.Placement.StateOf(CoordinationGroup.Id).IsWaiting);
        });

    [Fact]
    public void A_job_that_the_leader_lacks_is_logged() =>
        MemoryCluster.Play(async world =>
        {
            List<ScheduledRun> runs = [];
            var one = new JobProgram(world, schedule =>
                schedule.Every(Minute, "one", (run, _) => NoteAsync(runs, run))
            );
            var two = new JobProgram(world, schedule =>
                schedule.Every(Minute, "two", (run, _) => NoteAsync(runs, run))
            );
            await one.StartAsync("a");
            await two.StartAsync("b", "a");

            await world.World.DelayAsync(3 * Minute);

            string told = Assert.Single(one.Log.Texts.Concat(two.Log.Texts), static text =>
                text.Contains("is not running on any node", StringComparison.Ordinal)
            );
            Assert.Contains(runs[0].Job == "one" ? "The job 'two'" : "The job 'one'", told, StringComparison.Ordinal);
            Assert.Single(runs.Select(static run => run.Job).Distinct());
        });

    private static Task NoteAsync(List<ScheduledRun> runs, ScheduledRun run)
    {
        runs.Add(run);
        return Task.CompletedTask;
    }
}
