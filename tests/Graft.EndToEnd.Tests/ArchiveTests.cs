using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Three processes archive a client's writes while the leader is killed and the archive is temporarily unavailable.
/// </summary>
[Trait("Tier", "All")]
public sealed class ArchiveTests
{
    [Fact]
    public async Task The_archive_has_every_write_despite_a_leader_crash_and_an_archive_outage()
    {
        await using var nodes = new GraftNodes();
        string folder = Directory.CreateDirectory(nodes.PathOf("archive")).FullName;
        nodes.Environment = [("GRAFT_ARCHIVE", folder)];
        await nodes.StartAsync(3);
        using var client = new NumberedRows(nodes);
        await client.WriteAsync(100);

        int leader = await nodes.FindLeaderAsync();
        await nodes[leader].KillAsync();
        await client.WriteAsync(100);
        await nodes.RestartAsync(leader);

        Directory.Move(folder, $"{folder}.away");
        await client.WriteAsync(300);
        Directory.Move($"{folder}.away", folder);
        await client.WriteAsync(100);
        GroupHistory history = await UntilWholeAsync(client, folder, nodes.Bound);

        // Rows are inserted in order, so every restore point contains exactly the rows 1 to n.
        LogIndex last = history.Known!.Value.Last;
        Assert.Equal((600, 600), await RestoreAsync(nodes, folder, history, last));
        (int count, int highest) = await RestoreAsync(nodes, folder, history, new(last.Value / 2));
        Assert.InRange(count, 1, 599);
        Assert.Equal(count, highest);
    }

    // Waits until the nodes report a complete archive, then reads the archive itself to verify the report.
    private static async Task<GroupHistory> UntilWholeAsync(
        NumberedRows client,
        string folder,
        CancellationToken cancellation
    )
    {
        await Poll.UntilAsync(async () =>
        {
            JsonElement said = await client.AskAsync("/api/v1/archive");
            Assert.Equal(folder, said.GetProperty("place").GetString());
            ulong commit = (await client.AskAsync("/api/v1/log?count=1")).GetProperty("commit").GetUInt64();
            return said.TryGetProperty("groups", out JsonElement groups)
                && groups.GetArrayLength() > 0
                && groups[0].GetProperty("missing").GetArrayLength() == 0
                && groups[0].GetProperty("restorable")[0].GetProperty("last").GetUInt64() >= commit;
        });

        using IArchiveStore store = Open(folder);
        ClusterId cluster = Assert.Single(await InventoryReader.ListClustersAsync(store, cancellation));
        return Assert.Single(
            (await new InventoryReader(store, cluster, ArchiveKeys.None).ReadAsync(cancellation)).Histories
        );
    }

    /// <summary>Restores up to a log entry and returns the row count and the highest ID.</summary>
    private static async Task<(int Count, int Highest)> RestoreAsync(
        GraftNodes nodes,
        string folder,
        GroupHistory history,
        LogIndex last
    )
    {
        string scratch = Directory.CreateDirectory(nodes.PathOf($"restored-{last}")).FullName;
        string file = Path.Join(scratch, "restored.db");
        using IArchiveStore store = Open(folder);
        RestorePlan plan = history.PlanTo(last).Plan!;
        ClusterId cluster = plan.Log[0].Piece.Object.Cluster;
        var machine = new SqliteStateMachine(new SqliteOptions { Directory = Path.Join(scratch, "sqlite") });
        await using (
            LogReplay replay = await LogReplay.BeginAsync(
                machine,
                new MachineContext(cluster, new NodeId(1), history.Group),
                await LoadAsync(store, plan, scratch)
            )
        )
        {
            using var reader = new PlanReader(store, ArchiveKeys.None, history, plan);
            while (await reader.ReadAsync(nodes.Bound) is { Count: > 0 } page)
            {
                await replay.ApplyAsync(page);
            }

            await using FileStream into = File.Create(file);
            await machine.BackupAsync(into, vacuum: false, nodes.Bound);
        }

        var start = new ProcessStartInfo(
            "python3",
            [
                "-c",
                """
                import sqlite3, sys
                print(*sqlite3.connect(sys.argv[1]).execute('SELECT count(*), max(id) FROM n').fetchone())
                """,
                file,
            ]
        )
        {
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };
        using Process python = Process.Start(start)!;
        string[] found = (await python.StandardOutput.ReadToEndAsync(nodes.Bound)).Trim().Split(' ');
        return (int.Parse(found[0], CultureInfo.InvariantCulture), int.Parse(found[1], CultureInfo.InvariantCulture));
    }

    private static async Task<SnapshotReader?> LoadAsync(IArchiveStore store, RestorePlan plan, string scratch)
    {
        if (plan.Base is not { } begin)
        {
            return null;
        }

        using BaseDownload download = begin.Open(store, ArchiveKeys.None);
        await using (FileStream into = File.Create(Path.Join(scratch, "base")))
        {
            byte[] buffer = new byte[1 << 16];
            while (await download.ReadAsync(buffer, CancellationToken.None) is > 0 and int count)
            {
                await into.WriteAsync(buffer.AsMemory(0, count), CancellationToken.None);
            }
        }

        return SnapshotTools.Open(new FileDisk(scratch), "base");
    }

    private static IArchiveStore Open(string folder) => ArchiveStores.Open(new FolderUrl(folder), TimeProvider.System);

    /// <summary>Inserts rows 1, 2, 3 and so on, sequentially and exactly once each.</summary>
    private sealed class NumberedRows(GraftNodes nodes) : IDisposable
    {
        private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(10) };
        private int _last;

        public void Dispose() => _http.Dispose();

        internal async Task WriteAsync(int count)
        {
            if (_last == 0)
            {
                await ExecuteAsync("CREATE TABLE IF NOT EXISTS n(id INTEGER PRIMARY KEY)");
            }

            for (int end = _last + count; _last < end; _last++)
            {
                await ExecuteAsync($"INSERT OR IGNORE INTO n(id) VALUES ({_last + 1})");
            }
        }

        // Unlike a write, this request isn't retried, so it has no timeout of its own.
        internal async Task<JsonElement> AskAsync(string path)
        {
            using var http = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };
            return await http.GetFromJsonAsync<JsonElement>(new Uri($"http://{nodes.Addresses[0]}{path}"), nodes.Bound);
        }

        private async Task ExecuteAsync(string sql)
        {
            int at = 0;
            await Poll.UntilAsync(async () =>
            {
                try
                {
                    using HttpResponseMessage answer = await _http.PostAsJsonAsync(
                        new Uri($"http://{nodes.Addresses[at++ % nodes.Addresses.Count]}/db/execute"),
                        new[] { sql },
                        nodes.Bound
                    );
                    string text = await answer.Content.ReadAsStringAsync(nodes.Bound);
                    return answer.IsSuccessStatusCode && !text.Contains("error", StringComparison.Ordinal);
                }
                catch (HttpRequestException)
                {
                    // That node was killed.
                    return false;
                }
            });
        }
    }
}
