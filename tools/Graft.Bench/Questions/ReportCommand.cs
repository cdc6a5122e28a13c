using System.Diagnostics;

namespace Graft.Bench.Answers;

/// <summary>Implements <c>./bench report</c> and the help text of <c>./bench</c>.</summary>
internal static class ReportCommand
{
    private static string Usage =>
        $"""
            usage: ./bench report [BENCHMARK...] [options]

            Runs the main benchmarks on node processes with fsync enabled. Each takes one or two minutes and measures
            the hardware limit in the same run. If you specify no benchmark, all of them run:

            {string.Join('\n', Questions.All.Select(static question => $"  {question.Name, -10} {question.Text}"))}

              --print        only print the results. By default, each is also written to {ReportPage.Default}
                             as soon as it is available. An interrupted run prints the command to resume it
              --page PATH    write the results to another page that has the same marker comments
              --rqlite PATH  compare with this rqlited executable in the sql benchmark
              --large        also measure startup with a 10 GB database

            If etcd and canonical/raft are installed, they are measured too, in interleaved rounds. To install them,
            run tools/rival-etcd-server/run --install and tools/rival-canonical-raft/run --install.

            Individual benchmarks have their own options (./bench NAME --help):

              cluster, http, transactions, locks, strangers, dotnet, idle  complete nodes
              replication                                                  effects against statement replication
              changes                                                      the delay and cost of row changes
              vectors                                                      vector search against libSQL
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

        bool allSucceeded = true;
        foreach (Question question in arguments.Questions)
        {
            long began = Stopwatch.GetTimestamp();
            int status = await StoppableRun.RunAsync(async stop =>
            {
                await Console.Error.WriteLineAsync($"{question.Name}: {question.Text}");
                Answer answer = await question.AnswerAsync(arguments, stop);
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

            allSucceeded &= status == BenchCommand.Success;
        }

        return allSucceeded ? BenchCommand.Success : BenchCommand.Failure;
    }

    internal static int Explain()
    {
        Console.Out.WriteLine(Usage);
        return BenchCommand.Success;
    }
}
