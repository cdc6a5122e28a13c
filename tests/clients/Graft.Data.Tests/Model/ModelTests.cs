using System.Diagnostics;
using System.Globalization;
using Graft.Consensus;
using Graft.Testing;

namespace Graft.Data.Tests;

/// <summary>
/// Applications make random calls on Graft and on Microsoft's provider, including concurrent, cancelled and retried
/// calls, and close connections midway. Both must return the same rows, and exceptions must report the true outcome,
/// while responses are lost and leaders change.
/// </summary>
/// <remarks>tests/README.md explains how to run it for longer.</remarks>
public sealed class ModelTests
{
    private const int Programs = 3;
    private static readonly ulong SeedsOfATest = TestTier.Size(quick: 3UL, all: 5UL, soak: 12UL);

    [Fact]
    [Trait("Tier", "All")]
    public void Random_calls_give_the_same_results_on_Graft_and_local_SQLite()
    {
        ulong first = ulong.Parse(
            Environment.GetEnvironmentVariable("GRAFT_MODEL_SEED") ?? "1",
            CultureInfo.InvariantCulture
        );
        var time = TimeSpan.FromMinutes(
            double.Parse(Environment.GetEnvironmentVariable("GRAFT_MODEL_MINUTES") ?? "0", CultureInfo.InvariantCulture)
        );
        long began = Stopwatch.GetTimestamp();
        var counts = new ModelCounts();
        for (ulong seed = first; seed < first + SeedsOfATest || Stopwatch.GetElapsedTime(began) < time; seed++)
        {
            Play(seed, counts);
            if (time == TimeSpan.Zero && first != 1)
            {
                break;
            }
        }

        TestContext.Current.SendDiagnosticMessage("{0}", counts);
        Assert.True(counts.Calls > 100, $"{counts}");
    }

    private static void Play(ulong seed, ModelCounts counts)
    {
        ModelProgram[] programs = [];
        try
        {
            DataWorld.Play(
                async world =>
                {
                    var random = new SeededRandom(seed);
                    var counter = new ModelCounter();
                    GraftDataSource source = world.Connect("Default Timeout=20");
                    await counter.CreateAsync(source);
                    programs =
                    [
                        .. Enumerable
                            .Range(0, Programs)
                            .Select(number => new ModelProgram(world, source, random.Fork(), number, counter, counts)),
                    ];
                    using var over = new CancellationTokenSource();
                    Task faults = new ModelFaults(world, random.Fork()).RunAsync(over.Token);
                    Task work = Task.WhenAll(programs.Select(static program => program.RunAsync()));
                    await Task.WhenAny(work, faults);
                    Cancel(over);
                    await faults;
                    await work;
                    await counter.CheckAsync(source);
                },
                seed
            );
        }
        catch (Exception found)
        {
            string steps = string.Join("\n\n", programs.Select(static program => program.Story));
            throw new InvalidOperationException(
                $"Seed {seed} (GRAFT_MODEL_SEED={seed} runs it again): {found.Message}\n{steps}",
                found
            );
        }

        counts.Histories++;
    }

    private static void Cancel(CancellationTokenSource source) => source.Cancel();
}
