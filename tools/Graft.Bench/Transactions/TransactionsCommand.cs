using System.Globalization;
using System.Text;
using System.Text.Json;
using Graft.Bench.Http;

namespace Graft.Bench.Transactions;

/// <summary>The command line of <c>./bench transactions</c>.</summary>
internal static class TransactionsCommand
{
    // In its first seconds, a server is JIT-compiling on the cores that it shares with the clients.
    private const int WarmingClients = 16;
    private const double WarmingMax = 15;

    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        if (args.Span is ["--help" or "-h", ..])
        {
            await Console.Out.WriteLineAsync(TransactionsArguments.Usage);
            return BenchCommand.Success;
        }

        if (!TransactionsArguments.TryParse(args.Span, out TransactionsArguments arguments, out string? error))
        {
            await Console.Error.WriteLineAsync($"{error}\n\n{TransactionsArguments.Usage}");
            return BenchCommand.BadArguments;
        }

        return await StoppableRun.RunAsync(async stop =>
        {
            TransactionsReport report = await MeasureAsync(arguments, stop);
            return arguments.IsJson ? JsonSerializer.Serialize(report, BenchCommand.Json) : report.ToText();
        });
    }

    /// <exception cref="BenchmarkFailedException">A request failed.</exception>
    /// <exception cref="IOException">A server didn't start.</exception>
    internal static async Task<TransactionsReport> MeasureAsync(TransactionsArguments arguments, CancellationToken stop)
    {
        string root = Path.Join(arguments.Directory ?? Path.GetTempPath(), $"graft-bench-{Environment.ProcessId}");
        Directory.CreateDirectory(root);
        try
        {
            await using IHttpCluster cluster = await OwnHttpCluster.StartAsync(root, otherBuild: null, stop);
            await using IHttpCluster? other = arguments is { OtherBuild: { } build, IsInsert: false }
                ? await OwnHttpCluster.StartAsync(root, build, stop)
                : null;
            string[] tables = arguments.IsInsert ? FamilyScript.Tables : CounterScript.Tables(arguments.Rows);
            int writers = arguments.IsInsert ? arguments.Writers : 0;
            foreach (IHttpCluster each in new[] { cluster, other }.OfType<IHttpCluster>())
            {
                Create(each.Leader, [.. tables, PlainWriter.Table]);
                await RunAsync(each, arguments, WarmingClients, writers, stop, isWarming: true);
            }

            return arguments.IsInsert
                ? await BesidePlainWritesAsync(cluster, arguments, stop)
                : await BesideLocalFileAsync(
                    cluster,
                    other,
                    new LocalFile(Path.Join(root, "local.db"), tables),
                    arguments,
                    stop
                );
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    private static async Task<TransactionsReport> BesideLocalFileAsync(
        IHttpCluster cluster,
        IHttpCluster? other,
        LocalFile file,
        TransactionsArguments arguments,
        CancellationToken stop
    )
    {
        var others = new Rounds<TransactionFigures>(arguments.Clients);
        var own = new Rounds<TransactionFigures>(arguments.Clients);
        var local = new Rounds<TransactionFigures>(arguments.Clients);
        for (int round = 0; round < arguments.Rounds; round++)
        {
            foreach (int clients in own.Clients)
            {
                (TransactionFigures? run, _) = await RunAsync(cluster, arguments, clients, 0, stop);
                own.Add(clients, run!);
                if (other is not null)
                {
                    others.Add(clients, (await RunAsync(other, arguments, clients, 0, stop)).Transactions!);
                }

                local.Add(clients, await file.RunAsync(Scripts(arguments, clients), arguments, stop));
            }
        }

        return new TransactionsReport(
            string.Create(CultureInfo.InvariantCulture, $"read-modify-write transactions on {arguments.Rows:N0} rows"),
            arguments.Rounds,
            arguments.Commits is null ? arguments.Seconds : null,
            [
                .. own.Clients.Select(clients => new TransactionsReport.Row(
                    clients,
                    own.Median(clients, static run => run.PerSecond),
                    local.Median(clients, static run => run.PerSecond),
                    null,
                    null
                )
                {
                    OtherBuild = other is null ? null : others.Median(clients, static run => run.PerSecond),
                }),
            ]
        );
    }

    private static async Task<TransactionsReport> BesidePlainWritesAsync(
        IHttpCluster cluster,
        TransactionsArguments arguments,
        CancellationToken stop
    )
    {
        var own = new Rounds<TransactionFigures>(arguments.Clients);
        var single = new Rounds<TransactionFigures>(arguments.Clients);
        var plain = new Rounds<TransactionsReport.PlainWrites>(arguments.Clients);
        for (int round = 0; round < arguments.Rounds; round++)
        {
            foreach (int clients in own.Clients)
            {
                double alone =
                    arguments.Writers > 0 ? (await RunAsync(cluster, arguments, 0, arguments.Writers, stop)).Plain : 0;
                (TransactionFigures? run, double beside) = await RunAsync(
                    cluster,
                    arguments,
                    clients,
                    arguments.Writers,
                    stop
                );
                (TransactionFigures? requests, double besideRequests) = await RunAsync(
                    cluster,
                    arguments,
                    clients,
                    arguments.Writers,
                    stop,
                    isOpen: false
                );
                own.Add(clients, run!);
                single.Add(clients, requests!);
                plain.Add(clients, new TransactionsReport.PlainWrites(alone, beside, besideRequests, beside / alone));
            }
        }

        return new TransactionsReport(
            "transactions that insert a parent and three children with generated ids",
            arguments.Rounds,
            arguments.Commits is null ? arguments.Seconds : null,
            [
                .. own.Clients.Select(clients => new TransactionsReport.Row(
                    clients,
                    own.Median(clients, static run => run.PerSecond),
                    null,
                    single.Median(clients, static run => run.PerSecond),
                    arguments.Writers > 0 ? plain.Median(clients, static run => run.Ratio) : null
                )),
            ]
        );
    }

    // Runs transactions and plain writes concurrently.
    private static async Task<(TransactionFigures? Transactions, double Plain)> RunAsync(
        IHttpCluster cluster,
        TransactionsArguments arguments,
        int clients,
        int writers,
        CancellationToken stop,
        bool isWarming = false,
        bool isOpen = true
    )
    {
        double seconds = isWarming
            ? arguments.WarmSeconds ?? Math.Min(WarmingMax, arguments.Seconds * 5)
            : arguments.Seconds;
        TimeSpan pause = isWarming ? default : arguments.Pause;

        // The warm-up has many clients, whose conflicts would take most of a smoke test's time.
        var window = new LoadWindow(isWarming && arguments.Commits is not null ? 1 : arguments.Commits);
        var tally = new TransactionTally();
        PlainWriter[] plain = [.. Enumerable.Range(0, writers).Select(_ => new PlainWriter(cluster.Leader, window))];
        LoopClient[] all =
        [
            .. plain,
            .. Scripts(arguments, clients)
                .Select(script => new TransactionClient(
                    cluster.Leader,
                    script,
                    isOpen,
                    isOpen && arguments.IsJoined,
                    arguments.IsOptimistic,
                    pause,
                    window,
                    tally
                )),
        ];
        double measured = await window.RunAsync(ClientLoop.RunAsync(all), seconds, stop, () => cluster.ProcessorTime);
        TransactionFigures? figures =
            clients == 0
                ? null
                : tally.Figures(measured) with
                {
                    ProcessorMs = writers == 0 ? window.ProcessorTime.TotalMilliseconds / tally.Committed : 0,
                };
        return (figures, plain.Sum(static writer => writer.Count) / measured);
    }

    private static List<TransactionScript> Scripts(TransactionsArguments arguments, int clients) =>
        [
            .. Enumerable
                .Range(0, clients)
                .Select<int, TransactionScript>(client =>
                    arguments.IsInsert ? new FamilyScript() : new CounterScript(arguments.Rows, seed: client)
                ),
        ];

    private static void Create(Uri leader, IEnumerable<string> tables)
    {
        using var caller = new HttpCaller(new Uri(leader, "/db/execute"));
        caller.Send(new StringBuilder("[\"").AppendJoin("\",\"", tables).Append("\"]").ToString());
        while (!caller.Receive()) { }
    }

    /// <summary>The results of each round, by client count.</summary>
    private sealed class Rounds<T>(IEnumerable<int> clients)
    {
        private readonly Dictionary<int, List<T>> _runs = clients
            .Distinct()
            .ToDictionary(static one => one, static _ => new List<T>());

        internal IEnumerable<int> Clients => _runs.Keys;

        internal void Add(int clients, T run) => _runs[clients].Add(run);

        internal T Median(int clients, Func<T, double> by)
        {
            List<T> runs = _runs[clients];
            return runs.OrderBy(by).ElementAt(runs.Count / 2);
        }
    }
}
