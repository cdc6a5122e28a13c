using System.Globalization;
using System.Text.Json;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>
/// A three-machine cluster with a database of a given size. Its table is migrated under client load while a fourth
/// machine joins.
/// </summary>
/// <param name="root">The parent of the machines' directories.</param>
/// <param name="size">The database size.</param>
/// <param name="network">The network between the machines.</param>
/// <param name="random">The random source for rows and the workload.</param>
internal sealed class SizedCluster(string root, DatabaseSize size, MachineNetwork network, SeededRandom random)
{
    private const int Newcomer = LayerRun.Count + 1;
    private const int DigitsOfNumber = 16;
    private const int RowsAtOnce = 500;
    private const int UpdatedAtOnce = 10_000;
    private const int Fillers = 4;

    // Floors for costs that don't depend on the data: an empty node, an election, a process start on a busy machine.
    private const double LeastMemory = 150;
    private const double LeastDisk = 50;
    private const double LeastTime = 2;
    private const double LeastWait = 0.5;
    private const double LeastWaitForLeader = 5;

    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(10);

    private readonly long _rows = size.Rows;
    private readonly List<Figure> _figures = [];
    private readonly Machine[] _machines =
    [
        .. Enumerable.Range(1, Newcomer).Select(number => NewMachine(number, root, network)),
    ];

    /// <summary>Runs the whole measurement, then kills all processes.</summary>
    /// <exception cref="InvalidDataException">Data was lost or a request was rejected.</exception>
    internal async Task<IReadOnlyList<Figure>> MeasureAsync(CancellationToken cancellation)
    {
        using SizedDatabase database = new(
            [.. _machines.Select(machine => new Uri($"http://{AddressOf(network, machine.Number)}/"))],
            LayerRun.Count
        );
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var usage = new NodeUsage(_machines);
        Task watching = usage.WatchAsync(stop.Token);
        try
        {
            await FillAsync(database, cancellation);
            var clients = new SizedClients(database, size.Clients, _rows, random.Fork());
            Task calling = clients.RunAsync(stop.Token);
            await MigrateAsync(database, clients.Waits, cancellation);
            await KillLeaderAsync(database, clients.Waits, cancellation);
            await stop.CancelAsync();
            await Task.WhenAll(calling, watching);
            await CompareAsync(database, clients.Written, cancellation);
        }
        finally
        {
            await stop.CancelAsync();
            Array.ForEach(_machines, static machine => machine.KillAll());
        }

        const double Mega = 1e6;
        return
        [
            new Figure("memory per node, MB", usage.Memory / Mega, LeastMemory),
            new Figure("data directory per node, MB", usage.Disk / Mega, LeastDisk),
            .. _figures,
        ];
    }

    /// <summary>Deletes the data of all nodes but keeps their diagnostic logs.</summary>
    internal void DeleteData() => Array.ForEach(_machines, static machine => Directory.Delete(machine.Data, true));

    private static Machine NewMachine(int number, string root, MachineNetwork network) =>
        new(number, Path.Join(root, $"machine{number}"), network)
        {
            Arguments =
            [
                "start",
                AddressOf(network, number),
                "-c",
                SeedsOf(network),
                "--data",
                "data",
                "--election-timeout",
                "3s",
                "--allow-anonymous",
            ],
        };

    private static string SeedsOf(MachineNetwork network) =>
        string.Join(',', Enumerable.Range(1, LayerRun.Count).Select(machine => AddressOf(network, machine)));

    private static string AddressOf(MachineNetwork network, int machine) =>
        network.Find(machine, ClusterPorts.Node).ToString();

    private async Task FillAsync(SizedDatabase database, CancellationToken cancellation)
    {
        Array.ForEach(_machines[..LayerRun.Count], static machine => machine.Start());
        await WaitForVotersAsync(LayerRun.Count, cancellation);
        await database.WriteAsync(
            0,
            ["CREATE TABLE IF NOT EXISTS items(id INTEGER PRIMARY KEY, payload TEXT)"],
            cancellation
        );
        await database.WriteAsync(
            0,
            ["CREATE TABLE IF NOT EXISTS notes(client INTEGER, number INTEGER, PRIMARY KEY(client, number))"],
            cancellation
        );
        double begin = Timeline.Now;
        SeededRandom[] each = [.. Enumerable.Range(0, Fillers).Select(_ => random.Fork())];
        await Task.WhenAll(
            each.Index()
                .Select(filler =>
                    Task.Run(
                        async () =>
                        {
                            for (
                                long first = 1 + (filler.Index * RowsAtOnce);
                                first <= _rows;
                                first += Fillers * RowsAtOnce
                            )
                            {
                                string[] payloads =
                                [
                                    .. Enumerable
                                        .Range(0, (int)Math.Min(RowsAtOnce, 1 + _rows - first))
                                        .Select(_ => NewPayload(filler.Item)),
                                ];
                                await database.WriteAsync(
                                    filler.Index,
                                    [
                                        "INSERT OR IGNORE INTO items SELECT ? + key, value FROM json_each(?)",
                                        first,
                                        JsonSerializer.Serialize(payloads),
                                    ],
                                    cancellation
                                );
                            }
                        },
                        cancellation
                    )
                )
        );
        Tell($"inserted {_rows} rows", begin);
    }

    private string NewPayload(SeededRandom own) =>
        string.Concat(
            Enumerable
                .Range(0, (size.TextBytes + DigitsOfNumber - 1) / DigitsOfNumber)
                .Select(_ => own.NextUInt64().ToString("x16", CultureInfo.InvariantCulture))
        )[..size.TextBytes];

    private async Task MigrateAsync(SizedDatabase database, ClientWaits waits, CancellationToken cancellation)
    {
        await MeasureAsync("before the migration", LeastWait, () => Task.Delay(Calm, cancellation));
        double begin = Timeline.Now;
        _machines[^1].Start();
        Task<double> joining = JoinAsync();
        await MeasureAsync("during ALTER TABLE", LeastWait, () =>
            database.WriteAsync(0, ["ALTER TABLE items ADD COLUMN kind INTEGER"], cancellation)
        );
        await MeasureAsync("during UPDATE of all rows", LeastWait, async () =>
        {
            for (long first = 1; first <= _rows; first += UpdatedAtOnce)
            {
                await database.WriteAsync(
                    0,
                    ["UPDATE items SET kind = id % 1000 WHERE id BETWEEN ? AND ?", first, first + UpdatedAtOnce - 1],
                    cancellation
                );
            }
        });
        await MeasureAsync("during CREATE INDEX", LeastWait, () =>
            database.WriteLongAsync("CREATE INDEX IF NOT EXISTS items_kind ON items(kind, id)", cancellation)
        );
        _figures.Add(new Figure("time until a new node is a voter, s", await joining, LeastTime));

        async Task<double> JoinAsync()
        {
            await WaitForVotersAsync(Newcomer, cancellation);
            return Timeline.Now - begin;
        }

        async Task MeasureAsync(string when, double least, Func<Task> change)
        {
            double from = Timeline.Now;
            await change();

            // Wait until every node has applied the change, because some clients wait for the slowest.
            for (int place = 0; place < LayerRun.Count; place++)
            {
                await database.WaitUntilReadyAsync(place, cancellation);
            }

            Note(when, least, waits, from);
        }
    }

    private async Task KillLeaderAsync(SizedDatabase database, ClientWaits waits, CancellationToken cancellation)
    {
        int leader = Array.FindIndex(_machines, await IsLeaderAsync(database, cancellation));
        double from = Timeline.Now;
        _machines[leader].KillAll();
        await database.WriteAsync(
            (leader + 1) % LayerRun.Count,
            ["INSERT OR IGNORE INTO notes VALUES (-1, 1)"],
            cancellation
        );
        double begin = Timeline.Now;
        _machines[leader].Start();
        await database.WaitUntilReadyAsync(leader, cancellation);
        _figures.Add(new Figure("time until a killed node has recovered, s", Timeline.Now - begin, LeastTime));
        Note("after the leader was killed", LeastWaitForLeader, waits, from);
    }

    private async Task<Predicate<Machine>> IsLeaderAsync(SizedDatabase database, CancellationToken cancellation)
    {
        string leader = await database.FindLeaderAsync(cancellation);
        return machine => AddressOf(network, machine.Number) == leader;
    }

    private async Task CompareAsync(SizedDatabase database, long written, CancellationToken cancellation)
    {
        double begin = Timeline.Now;
        string expected = string.Create(CultureInfo.InvariantCulture, $"{_rows} rows, {written} notes, ok");
        for (int place = 0; place < _machines.Length; place++)
        {
            await database.WaitUntilReadyAsync(place, cancellation);
            const string Sql =
                "SELECT (SELECT count(*) FROM items WHERE kind = id % 1000) || ' rows, ' "
                + "|| (SELECT count(*) FROM notes WHERE client >= 0) || ' notes, ' "
                + "|| (SELECT group_concat(integrity_check) FROM pragma_integrity_check)";
            string found = await database.ReadOwnAsync(place, Sql, cancellation);
            if (found != expected)
            {
                throw new InvalidDataException(
                    $"machine {place + 1} returned '{found}', but '{expected}' was expected"
                );
            }
        }

        Tell($"all nodes returned '{expected}'", begin);
    }

    private async Task WaitForVotersAsync(int count, CancellationToken cancellation)
    {
        while (true)
        {
            (int code, string output) = await _machines[0]
                .TypeAsync(["status", "--check", "-c", SeedsOf(network)], cancellation);
            if (code == 0 && output.Contains($"{count}/{count} voters", StringComparison.Ordinal))
            {
                return;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(500), cancellation);
        }
    }

    private void Note(string when, double least, ClientWaits waits, double from)
    {
        _figures.Add(new Figure($"maximum client latency {when}, s", waits.LongestWithin(from, Timeline.Now), least));
        Tell(when, from);
    }

    private static void Tell(string what, double begin) =>
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {Timeline.Now - begin, 7:F1} s  {what}"));
}
