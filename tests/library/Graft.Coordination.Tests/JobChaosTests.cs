using Graft.Consensus;
using Graft.Tests;

namespace Graft.Coordination.Tests;

/// <summary>
/// Runs quick, slow, failing and hanging jobs while nodes are killed, partitioned, or restarted with an application
/// that lacks some jobs.
/// </summary>
[Trait("Tier", "All")]
public sealed class JobChaosTests
{
    private const int Disturbances = 12;

    private static readonly string[] Names = ["a", "b", "c"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Every_due_time_of_every_job_is_covered_despite_faults(ulong seed) =>
        MemoryCluster.Play(world => new Story(world, seed).TellAsync(), seed);

    [Fact] // Seed 132: a quiesced leader's connections broke and the others held an election at once.
    public void Runs_of_a_job_do_not_overlap_when_its_node_loses_its_connections() =>
        MemoryCluster.Play(world => new Story(world, 132).TellAsync(), 132);

    [Fact]
    public void The_invariants_hold_in_a_long_random_run() =>
        LongRun.Play(100, 0.6, seed => MemoryCluster.Play(world => new Story(world, seed).TellAsync(), seed));

    private sealed class Story(MemoryCluster world, ulong seed)
    {
        private readonly SeededRandom _random = new(seed);
        private readonly Dictionary<string, Job> _jobs = new()
        {
            ["quick"] = new Job(TimeSpan.FromSeconds(20)),
            ["slow"] = new Job(TimeSpan.FromSeconds(15)),
            ["fails"] = new Job(TimeSpan.FromSeconds(30)),
            ["hangs"] = new Job(TimeSpan.FromSeconds(45)) { Ignores = true },
        };

        private readonly Dictionary<string, JobProgram> _programs = [];

        internal async Task TellAsync()
        {
            await StartAsync("a", isWhole: true);
            await StartAsync("b", isWhole: true, "a");
            await StartAsync("c", isWhole: true, "a");
            await world.World.UntilAsync(() => _jobs.Values.All(static job => job.Runs.Count > 0), "all have run");
            for (int i = 0; i < Disturbances; i++)
            {
                await DisturbAsync();
                await WaitAsync(_random.Next(0, 60));
            }

            foreach (string name in Names)
            {
                if (!_programs[name].IsWhole)
                {
                    await _programs[name].StopAsync(name);
                    await StartAsync(name, isWhole: true);
                }
            }

            int[] before = [.. _jobs.Values.Select(static job => job.Runs.Count)];
            await WaitAsync(200);
            Assert.All(_jobs.Values.Zip(before), static job => Assert.True(job.First.Runs.Count > job.Second));
            Assert.All(_jobs.Values, static job => job.Check());
            foreach (string name in Names)
            {
                await _programs[name].StopAsync(name);
            }
        }

        private Task WaitAsync(double seconds) => world.World.DelayAsync(TimeSpan.FromSeconds(seconds));

        private async Task StartAsync(string name, bool isWhole, params string[] join)
        {
            string lacks = isWhole ? "" : _jobs.Keys.ElementAt(_random.Next(0, _jobs.Count - 1));
            _programs[name] = new JobProgram(world, schedule =>
            {
                foreach ((string job, Job what) in _jobs.Where(job => job.Key != lacks))
                {
                    schedule.Every(what.Interval, job, (run, ended) => RunAsync(job, what, run, ended));
                }
            }) { IsWhole = isWhole };
            await _programs[name].StartAsync(name, join);
        }

        private async Task RunAsync(string name, Job job, ScheduledRun run, CancellationToken ended)
        {
            job.Begin(run);
            _ = WatchAsync(job, run);
            void End() => job.Running.Remove(run);

            // After cancellation, another node may start the job.
            await using CancellationTokenRegistration onEnd = ended.Register(job.Ignores ? static () => { } : End);
            try
            {
                double seconds = name switch
                {
                    "slow" => _random.Next(0, 40),
                    "hangs" => _random.Chance(300) ? _random.Next(30, 150) : 0,
                    _ => _random.Next(0, 3),
                };
                await Task.Delay(TimeSpan.FromSeconds(seconds), world.World.Time, job.Ignores ? default : ended);
                if (name == "fails" && _random.Chance(500))
                {
                    throw new InvalidOperationException("No paper.");
                }
            }
            finally
            {
                End();
            }
        }

        // Allow a short overlap: during a leadership transfer, the old leader cancels its work at the same time as the
        // new one starts.
        private async Task WatchAsync(Job job, ScheduledRun run)
        {
            ScheduledRun[] before = [.. job.Running.Where(other => other != run)];
            await WaitAsync(0.1);
            job.Faults.AddRange(
                before
                    .Where(other => job.Running.Contains(other) && !job.Ignores)
                    .Select(other => $"{run.Job} runs for {run.Due:T} beside a run for {other.Due:T}")
            );
        }

        private async Task DisturbAsync()
        {
            string name = Names[_random.Next(0, 2)];
            GraftGroup group = world.Nodes[name].Group(CoordinationGroup.Id);
            switch (_random.Next(0, 3))
            {
                case 0:
                    string other = Names[(Array.IndexOf(Names, name) + 1) % 3];
                    world.Network.Cut(name, other);
                    await WaitAsync(_random.Next(1, 20));
                    world.Network.Heal(name, other);
                    break;
                case 1:
                    try
                    {
                        await group.TransferLeadershipAsync(world.Nodes[name].Id);
                    }
                    catch (GraftException)
                    {
                        // The transfer is not possible right now.
                    }

                    break;
                default:
                    if (_random.Chance(500))
                    {
                        world.Silence(name);
                        await WaitAsync(_random.Next(1, 20));
                    }

                    await _programs[name].StopAsync(name);
                    await WaitAsync(_random.Next(0, 20));
                    await StartAsync(name, isWhole: _random.Chance(700));
                    break;
            }
        }
    }

    private sealed class Job(TimeSpan interval)
    {
        internal TimeSpan Interval => interval;

        /// <summary>Whether the job ignores cancellation, so that a run on another node may overlap it.</summary>
        internal bool Ignores { get; init; }

        internal HashSet<ScheduledRun> Running { get; } = [];

        internal List<ScheduledRun> Runs { get; } = [];

        /// <summary>The violations found. Throwing an exception would only count as a failure of the job.</summary>
        internal List<string> Faults { get; } = [];

        internal void Begin(ScheduledRun run)
        {
            Faults.AddRange(
                Runs.Where(last => last.Fence >= run.Fence).Select(last => $"{run.Fence} came after {last.Fence}")
            );
            Runs.Add(run);
            Running.Add(run);
        }

        /// <summary>
        /// Checks that every due time was covered, in order, and was repeated only after an interrupted run.
        /// </summary>
        internal void Check()
        {
            Assert.Empty(Faults);
            DateTimeOffset last = Runs[0].Due - interval;
            foreach (ScheduledRun run in Runs)
            {
                if (run.IsRepeated)
                {
                    Assert.True(run.Due >= last, $"{run.Job} was repeated for {run.Due:T} after {last:T}.");
                }

                foreach (DateTimeOffset due in run.Missed.Append(run.Due).Where(due => due > last))
                {
                    Assert.True(due == last + interval, $"{run.Job} ran for {due:T} after {last:T}.");
                    last = due;
                }
            }
        }
    }
}
