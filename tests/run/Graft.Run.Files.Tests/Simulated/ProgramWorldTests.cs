using System.Reflection;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Run.Files.Tests.Simulated;

/// <summary>
/// Seeded simulation of unmodified applications on a model of SQLite, with the supervisor's guard and nodes with
/// faults.
/// </summary>
[Trait("Tier", "All")]
public sealed class ProgramWorldTests
{
    private const int Seeds = 4;

    [Fact]
    public void Commits_confirmed_by_SQLite_are_in_the_log_and_reach_the_next_run()
    {
        (int started, int confirmed) = (0, 0);
        for (ulong seed = 1; seed <= Seeds; seed++)
        {
            var programs = new ProgramSubject();
            NodeSeedReport report = NodeWorld.Run(
                seed,
                new NodeRunSettings { Seconds = 3, Subject = programs.Subject }
            );
            Assert.True(report.Failure is null, $"seed {seed}\n{report.Options}\n{report.Failure}\n{report.Where}");
            started += programs.Started;
            confirmed += programs.Confirmed;
        }

        Assert.True(started > 5 * Seeds && confirmed > 20 * Seeds, $"{started} programs, {confirmed} transactions");
    }

    [Fact]
    public void A_replica_that_meets_a_read_error_when_it_opens_is_rebuilt_from_the_log() =>
        SeedSearch.Until(33, static seed =>
        {
            List<string> trace = [];
            string? journal = null;
            void DamageFirstJournal(SimulatedDisk disk)
            {
                string? first = disk
                    .VisibleFiles.Where(static file =>
                        file.StartsWith("state/store/journal-", StringComparison.Ordinal)
                    )
                    .Min(StringComparer.Ordinal);
                if (journal is null && first is not null)
                {
                    journal = first;
                    disk.MakeUnreadable(journal, 0, disk.ReadVisible(journal).Length);
                }
            }

            NodeSeedReport report = NodeWorld.Run(
                seed,
                new NodeRunSettings
                {
                    Seconds = 11,
                    Subject = new ProgramSubject().Subject,
                    BeforeStart = DamageFirstJournal,
                    Trace = trace.Add,
                }
            );

            Assert.True(report.Failure is null, $"seed {seed}\n{report.Failure}\n{report.Where}");
            if (journal is null)
            {
                // No node restarted with a journal.
                return false;
            }

            Assert.Contains(trace, line =>
                line.Contains("is rebuilt from the log", StringComparison.Ordinal)
                && line.Contains($"Could not read {journal}", StringComparison.Ordinal)
            );
            return true;
        });

    [Fact]
    public void Each_planted_bug_of_the_supervisor_changes_some_line()
    {
        const string Project = "Graft.Run.Supervisor";
        Type list = Assembly.Load(Project).GetType($"{Project}.Planted", throwOnError: true)!;

        var planting = new PlantedBugs(list, Project);

        Assert.NotEmpty(planting.Listed);
        Assert.Equal(planting.Listed.Order(StringComparer.Ordinal), planting.Used.Order(StringComparer.Ordinal));
    }
}
