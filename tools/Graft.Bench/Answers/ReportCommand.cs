using System.Diagnostics;

namespace Graft.Bench.Answers;

/// <summary>Implements <c>./bench report</c> and the help text of <c>./bench</c>.</summary>
internal static class ReportCommand
{
    private static string Usage =>
        $"""
            usage: ./bench report [QUESTION...] [options]

            Answers what people ask about speed, each in one or two minutes, on nodes as processes, with real flushes.
            What the machine allows at best is measured in the same run. All questions are asked if none is named:

            {string.Join('\n', Questions.All.Select(static question => $"  {question.Name, -10} {question.Text}"))}

              --print        print the answers only; without, each is also written to {ReportPage.Default} as
                             soon as it's there, and a run that is stopped says how to go on
              --page PATH    write them to another page with the same marks
              --rqlite PATH  measure this rqlited beside Graft where SQL is asked about
              --large        start a node with 10 GB, too

            With etcd and canonical/raft installed, they are measured in turns with Graft:
            tools/rival-etcd-server/run --install and tools/rival-canonical-raft/run --install.

            Parts of Graft by themselves, with options of their own (./bench PART --help):

              cluster, http, transactions, locks, strangers, dotnet, idle  whole nodes
              core, log, wire, follower                                 the protocol, the disk, messages, memory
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

        bool isWhole = true;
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
                await Progress.SayAsync($"To go on: ./bench report {names}");
                return status;
            }

            isWhole &= status == BenchCommand.Success;
        }

        return isWhole ? BenchCommand.Success : BenchCommand.Failure;
    }

    internal static int Explain()
    {
        Console.Out.WriteLine(Usage);
        return BenchCommand.Success;
    }
}
