using System.Diagnostics;

namespace Graft.Bench.Answers;

/// <summary>Implements <c>./bench report</c> and the help text of <c>./bench</c>.</summary>
internal static class ReportCommand
{
    // Longer than any benchmark takes with its default settings.
    private static readonly TimeSpan TimeLimit = TimeSpan.FromMinutes(5);

    private static string Usage =>
        $"""
            usage: ./bench report [BENCHMARK...] [options]
                   ./bench build

            Runs the main benchmarks, with fsync enabled. If you specify no benchmark, all of them run, which takes
            about 12 minutes on two cores. If one fails, the others still run. ./bench build only builds them.

            {string.Join('\n', Questions.All.Select(static question => $"  {question.Name, -15} {question.Text}"))}

              --print         only print the results. By default, each is also written to {ReportPage.Default}
                              as soon as it is available, and results from another machine are removed
              --page PATH     write the results to another page that has the same marker comments
              --baseline DLL  makes the program benchmark compare this build with another Graft.Cli.dll. Implies --print
              --systems LIST  the systems that the embedded benchmark compares; the first is the baseline. Implies
                              --print. Default: {string.Join(',', EmbeddedSystems.Default)}
                              Also available: {string.Join(
                ',',
                EmbeddedSystems.All.Skip(EmbeddedSystems.Default.Count)
            )}
              --rounds N      the number of rounds, 1 to 99, except for catch-up, idle, core and log
              --large         also measure startup with databases of 1 GB and 10 GB
              --smoke         run very briefly, only to check that the benchmarks work. Implies --print

            dotNext and Kommander come from NuGet. etcd and canonical/raft are measured if they are installed. To
            install them, run tools/rival-etcd-server/run --install and tools/rival-canonical-raft/run --install.

            Individual benchmarks have their own options (./bench NAME --help):

              cluster, http, transactions, locks, strangers, dotnet, idle  complete nodes
              postgres, python, go                                         SQL against replicated PostgreSQL
              bulk                                                         bulk work against PostgreSQL and SQLite
              replication                                                  effects against statement replication
              changes                                                      the delay and cost of row changes
              databases, scale                                             many named databases
              vectors                                                      vector search against libSQL
              sqlite-vec                                                   sqlite-vec against a local file
              core, log, wire, follower                                    consensus, disk, encoding, allocations
            """;

    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        if (args.Span is ["--help" or "-h", ..])
        {
            return Explain();
        }

        if (!ReportArguments.TryParse(args.Span, out ReportArguments arguments, out string? error))
        {
            await Console.Error.WriteLineAsync($"{error}\n\n{Usage}");
            return BenchCommand.BadArguments;
        }

        List<string> failed = [];
        foreach (Question question in arguments.Questions)
        {
            long began = Stopwatch.GetTimestamp();
            bool isComplete = false;
            int status = await StoppableRun.RunAsync(async stop =>
            {
                await Console.Error.WriteLineAsync($"{question.Name}: {question.Text}", CancellationToken.None);
                Answer answer = await MeasureAsync(question, arguments, stop);
                isComplete = answer.IsComplete;
                string machine = Machine.Describe();
                if (arguments.Page is { } page)
                {
                    await new ReportPage(page).WriteAsync(question, answer, machine, stop);
                }

                await Progress.SayAsync($"{question.Name} took {Stopwatch.GetElapsedTime(began).TotalSeconds:0} s");
                return $"{question.Text}\n\n{ReportPage.Table(answer)}\n{answer.Method} {machine}\n";
            });
            if (StoppableRun.IsStopped)
            {
                IEnumerable<Question> left = arguments.Questions.SkipWhile(each => each != question);
                string names = string.Join(' ', left.Select(static each => each.Name));
                await Progress.SayAsync($"To resume, run: ./bench report {names}");
                return status;
            }

            if (status != BenchCommand.Success || !isComplete)
            {
                failed.Add(question.Name);
            }
        }

        if (failed.Count == 0)
        {
            return BenchCommand.Success;
        }

        await Progress.SayAsync($"Some benchmarks failed. To retry, run: ./bench report {string.Join(' ', failed)}");
        return BenchCommand.Failure;
    }

    internal static int Explain()
    {
        Console.Out.WriteLine(Usage);
        return BenchCommand.Success;
    }

    // Turns a hang or an unexpected exception into an ordinary failure, so that the remaining benchmarks still run.
    private static async Task<Answer> MeasureAsync(Question question, ReportArguments arguments, CancellationToken stop)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        if (arguments is { IsLarge: false, Pace.ChosenRounds: null })
        {
            timeout.CancelAfter(TimeLimit);
        }

        try
        {
            return await question.AnswerAsync(arguments, timeout.Token);
        }
        catch (Exception failure) when (failure is not BenchmarkFailedException && !stop.IsCancellationRequested)
        {
            throw new BenchmarkFailedException(
                timeout.IsCancellationRequested
                    ? $"{question.Name} didn't finish within {TimeLimit.TotalMinutes:0} minutes."
                    : $"{question.Name} failed: {failure}"
            );
        }
    }
}
