using System.Diagnostics;
using System.Text.Json;
using Graft.Consensus;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Kills the leader while clients write over HTTP. For a longer run, use <c>GRAFT_CHAOS_SECONDS=60 ./test
/// --filter-class '*HttpWritesTests'</c>.
/// </summary>
[Collection(nameof(Busy))]
[Trait("Tier", "All")]
public sealed class HttpWritesTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int WithKeys = 6;
    private const int WithoutKeys = 6;

    private static readonly TimeSpan Duration = Settings.ChaosDurationOr(6);

    private readonly GraftNodes _nodes = new(Duration);

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task A_write_with_a_short_timeout_applies_at_most_once_and_its_outcome_can_be_queried()
    {
        await _nodes.StartAsync(3);
        await _nodes.ExpectAsync(
            0,
            "command",
            "CREATE TABLE writes(id INTEGER PRIMARY KEY, client INTEGER, number INTEGER)",
            "-c",
            _nodes.Addresses[0]
        );
        var random = new SeededRandom(Settings.ChaosSeed);
        Uri[] servers = [.. _nodes.Addresses.Select(static address => new Uri($"http://{address}"))];
        HttpWriter[] clients =
        [
            .. Enumerable
                .Range(0, WithKeys + WithoutKeys)
                .Select(id => new HttpWriter(id, servers, id < WithKeys, random.Fork(), longest: 5)),
        ];
        using var stop = new CancellationTokenSource();
        Task writing = Task.WhenAll(
            clients.Select(client => Task.Run(() => client.RunAsync(stop.Token, _nodes.Bound), _nodes.Bound))
        );

        long start = Stopwatch.GetTimestamp();
        int kills = 0;
        while (Stopwatch.GetElapsedTime(start) < Duration || kills < 2)
        {
            await Task.Delay(
                random.Next(TimeSpan.FromMilliseconds(500), TimeSpan.FromMilliseconds(1500)),
                _nodes.Bound
            );
            int leader = await _nodes.FindLeaderAsync();
            await _nodes[leader].KillAsync();
            kills++;
            await Task.Delay(random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(1)), _nodes.Bound);
            await _nodes.RestartAsync(leader);
        }

        await stop.CancelAsync();
        await writing;
        string[] tables = await Task.WhenAll(servers.Select(ReadAsync));
        output.WriteLine(
            $"{kills} leaders killed; {clients.Sum(static each => each.Done)} writes done, "
                + $"{clients.Sum(static each => each.Never)} never, {clients.Sum(static each => each.Doubted)} in "
                + $"doubt, of which {clients.Sum(static each => each.Lost)} for ever"
        );
        Assert.All(tables, table => Assert.Equal(tables[0], table));
        ILookup<int, (long Number, long Id)> rows = JsonElement
            .Parse(tables[0])
            .GetProperty("results")[0]
            .GetProperty("values")
            .EnumerateArray()
            .ToLookup(static row => row[1].GetInt32(), static row => (row[2].GetInt64(), row[0].GetInt64()));
        string[] findings =
        [
            .. clients
                .Index()
                .SelectMany(client =>
                    client.Item.Compare(rows[client.Index].ToLookup(static row => row.Number, static row => row.Id))
                ),
        ];
        Assert.True(findings.Length == 0, string.Join('\n', findings));
        Assert.All(clients, static client =>
            Assert.True(client.Done > 0 && client.Doubted > 0, "A client got nothing done, or was never in doubt.")
        );
        foreach (HttpWriter client in clients)
        {
            client.Dispose();
        }
    }

    private async Task<string> ReadAsync(Uri server)
    {
        using var http = new HttpClient();
        return await http.GetStringAsync(
            new Uri(
                server,
                "/db/query?level=linearizable&max_rows=10000000&max_bytes=67108864"
                    + "&q=SELECT%20id,client,number%20FROM%20writes"
            ),
            _nodes.Bound
        );
    }
}
