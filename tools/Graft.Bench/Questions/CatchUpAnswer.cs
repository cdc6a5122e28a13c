using System.Diagnostics;
using Graft.Bench.Limits;
using Graft.Network;
using Graft.NodeProcess;

namespace Graft.Bench.Answers;

/// <summary>Measures how fast a joining node catches up, by snapshot and by log.</summary>
internal static class CatchUpAnswer
{
    private const int Values = 4096;
    private const int Size = 65536;
    private const int Writers = 16;

    // This register is written last, so a node that has it has caught up.
    private const ulong Mark = 1_000_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    internal static async Task<Answer> MeasureAsync(ReportArguments arguments, CancellationToken stop)
    {
        int values = arguments.Pace.Count(Values);
        string root = Directory.CreateTempSubdirectory("graft-catch-up-").FullName;
        try
        {
            double disk;
            using (var limits = new MachineLimits(root, 1 << 20, TimeSpan.FromSeconds(1)))
            {
                limits.Measure();
                disk = (1 << 20) / limits.Figures.Flush;
            }

            // The first run takes no snapshot, so the log is sent. The second keeps almost no log, so a snapshot is
            // sent.
            double log = await MeasureAsync(Path.Join(root, "log"), ["--snapshot-log", "8589934592"], values, stop);
            double snapshot = await MeasureAsync(Path.Join(root, "snapshot"), ["--trailing", "1"], values, stop);
            return new Answer(
                $"A new node joins a node that has {Figure.Rate(values)} values of {Figure.Rate(Size)} bytes in "
                    + "memory. To exclude startup costs, the benchmark subtracts the time that a node takes to join "
                    + "a cluster without data. The limit is the disk's rate with one fsync per MiB.",
                ["method", "MB/s", "share of the limit"],
                [
                    ["snapshot", Figure.Rate(snapshot), Share(snapshot)],
                    ["log", Figure.Rate(log), Share(log)],
                    ["limit: the disk", Figure.Rate(disk), ""],
                ],
                [
                    new BarGroup(
                        "a new node",
                        [
                            Bar.Own(snapshot, $"{Figure.Rate(snapshot)} MB/s", "by snapshot"),
                            Bar.Own(log, $"{Figure.Rate(log)} MB/s", "by log"),
                            Bar.Limit("the disk", disk, $"{Figure.Rate(disk)} MB/s"),
                        ]
                    ),
                ]
            );

            string Share(double rate) => FormattableString.Invariant($"{rate / disk:0 %}");
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    // Returns megabytes per second.
    private static async Task<double> MeasureAsync(string root, string[] extra, int values, CancellationToken stop)
    {
        TimeSpan empty = await JoinAsync($"{root}-empty", extra, 0, stop);
        TimeSpan full = await JoinAsync(root, extra, values, stop);
        await Progress.SayAsync(
            $"a node joined in {full.TotalSeconds:0.00} s with data, and in {empty.TotalSeconds:0.00} s without"
        );
        return (double)values * Size / 1e6 / (full - empty).TotalSeconds;
    }

    // Measures from the start of the second node's process until it has applied everything.
    private static async Task<TimeSpan> JoinAsync(string root, string[] extra, int values, CancellationToken stop)
    {
        await using NodeChild first = await StartAsync("first", []);
        await using var connections = new NodeConnections([first.Address]);
        int next = 0;
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => Task.Run(FillAsync, stop)));
        await WriteAsync(Mark);

        long began = Stopwatch.GetTimestamp();
        await using NodeChild second = await StartAsync("second", [first.Address]);
        await using var own = new NodeConnections([second.Address]);
        var caller = new NodeCaller(own, 0);
        while (true)
        {
            CallEnd end = await caller.ReadAsync(ReadConsistency.Local, LedgerQuery.Last(Mark), Timeout, stop);
            if (
                end.Outcome == CallOutcome.Done
                && ReadReply.TryRead(end.Body, out QueryResult result)
                && BitConverter.ToUInt64(result.Answer.Span) == 1
            )
            {
                return Stopwatch.GetElapsedTime(began);
            }

            await Task.Delay(5, stop);
        }

        async Task FillAsync()
        {
            while (Interlocked.Increment(ref next) is int register && register <= values)
            {
                await WriteAsync((ulong)register);
            }
        }

        async Task WriteAsync(ulong register)
        {
            byte[] command = LedgerCommand.Encode(register, 1, register, Size);
            CallEnd end = await new NodeCaller(connections, 0) { Attempt = Timeout }.WriteAsync(
                new WriteCall(WriteForm.Command, default, command),
                Timeout,
                stop
            );
            if (end.Outcome != CallOutcome.Done)
            {
                throw new BenchmarkFailedException($"A write failed with outcome {end.Outcome}. {end.Text}");
            }
        }

        Task<NodeChild> StartAsync(string name, NodeAddress[] join) =>
            NodeChild.StartAsync(
                new NodeChildOptions
                {
                    Data = Path.Join(root, name),
                    Join = join,
                    Extra = extra,
                },
                stop
            );
    }
}
