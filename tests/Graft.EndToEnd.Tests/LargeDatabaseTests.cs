using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Graft.Consensus;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Runs a database with indexes, triggers, full-text search and JSON through its whole life cycle.
/// <c>GRAFT_DATABASE_MB=200 ./test --filter-class '*LargeDatabaseTests'</c> sets its size, and the output shows the
/// timing of each step.
/// </summary>
[Collection(nameof(Busy))]
[Trait("Tier", "All")]
public sealed class LargeDatabaseTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Writers = 32;
    private const int RowsAtOnce = 250;

    // Long enough that whole 16 MiB segments precede the trailing entries. A snapshot then compacts the log, so a
    // joining node needs that snapshot.
    private const long LogLength = 10_500;
    private const int SizeWithSnapshot = 50;

    private const string Schema = """
        CREATE TABLE docs(id INTEGER PRIMARY KEY, kind TEXT NOT NULL, body TEXT NOT NULL,
            data TEXT NOT NULL CHECK (json_valid(data)), added TEXT DEFAULT CURRENT_TIMESTAMP);
        CREATE INDEX docs_kind ON docs(kind, id);
        CREATE INDEX docs_price ON docs(json_extract(data, '$.price'));
        CREATE VIRTUAL TABLE docs_text USING fts5(body);
        CREATE TABLE totals(kind TEXT PRIMARY KEY, count INTEGER NOT NULL) WITHOUT ROWID;
        CREATE TRIGGER docs_added AFTER INSERT ON docs BEGIN
            INSERT INTO docs_text(rowid, body) VALUES (new.id, new.body);
            INSERT INTO totals VALUES (new.kind, 1) ON CONFLICT(kind) DO UPDATE SET count = count + 1;
        END;
        CREATE TABLE writes(id INTEGER PRIMARY KEY, client INTEGER, number INTEGER);
        """;

    private static readonly string Fill = $"""
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {RowsAtOnce})
        INSERT INTO docs(kind, body, data) SELECT
            'kind' || (abs(random()) % 10),
            'word' || (abs(random()) % 1000) || ' word' || (abs(random()) % 1000)
                || ' ' || hex(randomblob(3)) || ' ' || hex(randomblob(250)),
            json_object('price', abs(random()) % 10000, 'tags', json_array(hex(randomblob(4)), i))
        FROM n
        """;

    private readonly HttpClient _http = new() { Timeout = HangLimit.Duration };
    private readonly GraftNodes _nodes = new(TimeSpan.FromMinutes(Settings.DatabaseSize / 20));
    private long _began;

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _nodes.DisposeAsync();
    }

    [Fact]
    public async Task A_database_survives_backup_restore_a_join_and_node_crashes_under_load()
    {
        await _nodes.StartAsync(3);
        await PostAsync(0, "/db/load", Schema, "text/plain");
        Tell("started");
        long size = await FillAsync();
        Tell($"filled, {size >> 20} MiB");

        string copy = _nodes.PathOf("copy.db");
        await using (FileStream file = File.Create(copy))
        {
            await (await _http.GetStreamAsync(UrlOf(1, "/db/backup"), _nodes.Bound)).CopyToAsync(file, _nodes.Bound);
        }

        Tell("backed up");
        string before = await AskAsync(2);
        Tell("asked");
        await PostAsync(
            0,
            "/db/execute?timeout=60s",
            """["DROP TABLE docs_text","DELETE FROM docs WHERE id % 2","UPDATE totals SET count=0"]"""
        );
        Tell("ruined");
        await using (FileStream file = File.OpenRead(copy))
        {
            using HttpResponseMessage loaded = await _http.PostAsync(
                UrlOf(2, "/db/load?timeout=600s"),
                new StreamContent(file),
                _nodes.Bound
            );
            Assert.Equal("""{"results":[]}""", await loaded.Content.ReadAsStringAsync(_nodes.Bound));
        }

        Assert.Equal(before, await AskAsync(0));
        Tell("put back");

        await WriteMeanwhileAsync(ChangeNodesAsync);

        string[] states = await Task.WhenAll(Enumerable.Range(0, 4).Select(DigestAsync));
        Tell("compared");
        Assert.All(states, state => Assert.Equal(states[0], state));
        for (int node = 0; node < 4; node++)
        {
            Assert.Equal("ok", await ReadAsync(node, "PRAGMA integrity_check"));
        }

        Tell("checked");
    }

    // Kills nodes at critical moments: while a snapshot is being written, and while one is being fetched.
    private async Task ChangeNodesAsync()
    {
        bool isLarge = Settings.DatabaseSize >= SizeWithSnapshot;
        long index = await IndexOfAsync(0) + (isLarge ? LogLength : LogLength / 10);
        await Poll.UntilAsync(async () => await IndexOfAsync(0) >= index);

        Tell("written to");
        int leader = await _nodes.FindLeaderAsync();
        Task<HttpResponseMessage> cut = _http.PostAsync(UrlOf(leader, "/snapshot"), null, _nodes.Bound);
        await Task.Delay(100, _nodes.Bound);
        await _nodes[leader].KillAsync();
        try
        {
            // The snapshot of a small database can be complete before the kill.
            using HttpResponseMessage early = await cut;
            Assert.True(!isLarge && early.IsSuccessStatusCode, $"The snapshot was answered {early.StatusCode}.");
        }
        catch (HttpRequestException)
        {
            // The kill aborted the request.
        }

        await _nodes.RestartAsync(leader);
        Tell("leader killed in its snapshot, and back");
        for (int node = 0; node < 3; node++)
        {
            await PostAsync(node, "/snapshot", "");
        }

        Tell("three snapshots");
        await _nodes.StartAsync("127.0.0.1:0", "n4", "-c", _nodes.Addresses[1]);
        Tell("fourth node there");
        Assert.True(
            !isLarge || await SnapshotOfAsync(3) > 0,
            "The fourth node came without a snapshot, so nothing was shown of one."
        );
        await _nodes[1].KillAsync();
        await _nodes.RestartAsync(1);
        Tell("another killed, and back");
    }

    private async Task WriteMeanwhileAsync(Func<Task> change)
    {
        var random = new SeededRandom(Settings.ChaosSeed);
        Uri[] servers = [.. _nodes.Addresses.Select(static address => new Uri($"http://{address}"))];
        HttpWriter[] clients =
        [
            .. Enumerable
                .Range(0, Writers)
                .Select(id => new HttpWriter(id, servers, hasKeys: true, random.Fork(), longest: 20_000)),
        ];
        using var stop = new CancellationTokenSource();
        Task writing = Task.WhenAll(
            clients.Select(client => Task.Run(() => client.RunAsync(stop.Token, _nodes.Bound), _nodes.Bound))
        );
        try
        {
            await change();
        }
        finally
        {
            // Otherwise the clients of a failed test would keep using CPU during all later tests.
            await stop.CancelAsync();
        }

        await writing;
        Tell(
            $"{clients.Sum(static each => each.Done)} writes, the slowest in "
                + $"{clients.Max(static each => each.Slowest).TotalSeconds:0.0} s"
        );
        foreach ((int id, HttpWriter client) in clients.Index())
        {
            using JsonDocument rows = await QueryAsync(0, $"SELECT number, id FROM writes WHERE client={id}");
            string[] findings =
            [
                .. client.Compare(
                    Values(rows).ToLookup(static row => row[0].GetInt64(), static row => row[1].GetInt64())
                ),
            ];
            Assert.True(findings.Length == 0 && client.Done > 0, string.Join('\n', findings));
            client.Dispose();
        }
    }

    private async Task<long> FillAsync()
    {
        string body = JsonSerializer.Serialize(new[] { Fill });
        while (true)
        {
            await Task.WhenAll(
                Enumerable
                    .Range(0, 8)
                    .Select(each => PostAsync(each % 3, "/db/execute?step_budget=100000000&timeout=60s", body))
            );
            long size = long.Parse(
                await ReadAsync(0, "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size"),
                CultureInfo.InvariantCulture
            );
            if (size >= (long)Settings.DatabaseSize << 20)
            {
                return size;
            }
        }
    }

    // Queries both indexes, the full-text index and the table that the trigger maintains.
    private async Task<string> AskAsync(int node) =>
        string.Join(
            '\n',
            await Task.WhenAll(
                ReadAsync(node, "SELECT count(*) || ' ' || sum(id) FROM docs WHERE kind='kind3'"),
                ReadAsync(
                    node,
                    "SELECT count(*) || ' ' || sum(json_extract(data, '$.tags[1]')) FROM docs WHERE "
                        + "json_extract(data, '$.price') BETWEEN 100 AND 900"
                ),
                ReadAsync(
                    node,
                    "SELECT count(*) || ' ' || sum(rowid) FROM docs_text WHERE docs_text MATCH 'word7 OR word500'"
                ),
                ReadAsync(node, "SELECT group_concat(kind || count) FROM totals")
            )
        );

    private async Task<string> DigestAsync(int node)
    {
        await using Stream dump = await _http.GetStreamAsync(UrlOf(node, "/db/backup?fmt=sql"), _nodes.Bound);
        return Convert.ToHexString(await SHA256.HashDataAsync(dump, _nodes.Bound));
    }

    private async Task<long> IndexOfAsync(int node) =>
        (await StoreOfAsync(node)).GetProperty("db_applied_index").GetInt64();

    private async Task<long> SnapshotOfAsync(int node) =>
        (await StoreOfAsync(node)).GetProperty("raft").GetProperty("snapshot_size").GetInt64();

    private async Task<JsonElement> StoreOfAsync(int node) =>
        JsonElement.Parse(await _http.GetStringAsync(UrlOf(node, "/status"), _nodes.Bound)).GetProperty("store");

    private async Task<string> ReadAsync(int node, string sql)
    {
        using JsonDocument answer = await QueryAsync(node, sql);
        return Values(answer).First()[0].ToString();
    }

    private async Task<JsonDocument> QueryAsync(int node, string sql) =>
        JsonDocument.Parse(
            await _http.GetStringAsync(
                UrlOf(
                    node,
                    "/db/query?level=linearizable&timeout=60s&db_timeout=300s&max_rows=1000000"
                        + $"&q={Uri.EscapeDataString(sql)}"
                ),
                _nodes.Bound
            )
        );

    private static JsonElement.ArrayEnumerator Values(JsonDocument answer) =>
        answer.RootElement.GetProperty("results")[0].TryGetProperty("values", out JsonElement values)
            ? values.EnumerateArray()
            : throw new InvalidDataException(answer.RootElement.ToString());

    private async Task PostAsync(int node, string path, string body, string type = "application/json")
    {
        using var content = new StringContent(body, Encoding.UTF8, type);
        using HttpResponseMessage answer = await _http.PostAsync(UrlOf(node, path), content, _nodes.Bound);
        string text = await answer.Content.ReadAsStringAsync(_nodes.Bound);
        Assert.True(
            answer.IsSuccessStatusCode && !text.Contains("\"error\"", StringComparison.Ordinal),
            $"{path} was answered {(int)answer.StatusCode} {text}"
        );
    }

    private Uri UrlOf(int node, string path) => new($"http://{_nodes.Addresses[node]}{path}");

    private void Tell(string what)
    {
        _began = _began == 0 ? Stopwatch.GetTimestamp() : _began;
        output.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{Stopwatch.GetElapsedTime(_began).TotalSeconds, 7:0.0} s  {what}"
            )
        );
    }
}
