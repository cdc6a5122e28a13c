using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using Graft.Consensus;
using Graft.Data;

namespace Graft.Chaos;

/// <summary>
/// Limits the nodes' disks and memory, sends requests that strain both, and checks that writes resume by themselves.
/// </summary>
/// <param name="machines">The machines. They must not have been started yet.</param>
/// <param name="diskMegabytes">The size of each disk, in MiB.</param>
/// <param name="timeline">Records the requests.</param>
/// <param name="findings">Collects violations.</param>
internal sealed class ResourcePressure(
    IReadOnlyList<Machine> machines,
    int diskMegabytes,
    Timeline timeline,
    Findings findings
)
{
    private const long MemoryBytes = 1L << 30;
    private const int RowsPerMegabyte = 256;

    private static readonly TimeSpan ResumeTimeout = TimeSpan.FromMinutes(2);

    // A sort that spills, a large result, and values that together exceed a node's memory.
    private static readonly string[] Queries =
    [
        "SELECT count(*) FROM (SELECT DISTINCT hex(v) FROM filler)",
        "SELECT v FROM filler LIMIT 5000",
        "SELECT length(max("
            + string.Join(", ", Enumerable.Range(1, 40).Select(static i => $"hex(zeroblob({16_000_000 + i}))"))
            + "))",
    ];

    private readonly SmallDisk[] _disks = [.. machines.Select(machine => new SmallDisk(machine, diskMegabytes))];
    private readonly NodeUsage _usage = new(machines);
    private readonly ConcurrentDictionary<string, (int Succeeded, int Sent)> _counts = new(StringComparer.Ordinal);

    /// <summary>The peak usage, and how many requests of each kind succeeded.</summary>
    internal string Summary =>
        $"at most {_usage.Memory >> 20} MiB of memory and {_usage.Disk >> 20} MiB of files; "
        + string.Join(
            ", ",
            _counts
                .OrderBy(static each => each.Key, StringComparer.Ordinal)
                .Select(static each => $"{each.Value.Succeeded}/{each.Value.Sent} {each.Key}")
        );

    // The filler table's IDs are below this number, which leaves a fifth of the documented size to the other tables.
    private int RowsMax => (diskMegabytes - 200) / 5 * RowsPerMegabyte;

    internal async Task PrepareAsync()
    {
        foreach (SmallDisk disk in _disks)
        {
            disk.Machine.Environment["GRAFT_MEMORY"] = "1GiB";
            await disk.MountAsync();
        }

        Console.WriteLine($"  each node has a disk of {diskMegabytes} MiB, and 1 GiB of memory");
    }

    internal Task CleanAsync() => Task.WhenAll(_disks.Select(static disk => disk.UnmountAsync()));

    /// <summary>Sends requests until stopped. Any of them may be refused.</summary>
    internal Task RunAsync(
        HttpDatabase writer,
        HttpDatabase reader,
        GraftDataSource source,
        ClusterCommands commands,
        SeededRandom random,
        CancellationToken stop
    ) =>
        Task.WhenAll(
            _usage.WatchAsync(stop),
            RepeatAsync(own => WriteAsync(writer, own), random.Fork(), pauseSeconds: 1, stop),
            RepeatAsync(
                async own => Record("large queries", await reader.ReadAsync(Queries[own.Next(0, Queries.Length - 1)])),
                random.Fork(),
                pauseSeconds: 10,
                stop
            ),
            RepeatAsync(own => IdleAsync(source, own, stop), random.Fork(), pauseSeconds: 4, stop),
            RepeatAsync(_ => BackUpAsync(commands), random.Fork(), pauseSeconds: 30, stop)
        );

    /// <summary>Checks the memory limit, and that a write commits while the other requests continue.</summary>
    internal async Task CheckAsync(HttpDatabase database, string when, CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        while (await database.WriteAsync(Fill(0, RowsPerMegabyte)) is { Outcome: not Operation.Ok } failed)
        {
            if (Stopwatch.GetElapsedTime(start) > ResumeTimeout)
            {
                findings.Add($"{when}: writes didn't resume within {ResumeTimeout.TotalMinutes} minutes: {failed.Why}");
                break;
            }

            await Task.Delay(500, cancellation);
        }

        if (_usage.Memory > MemoryBytes)
        {
            findings.Add($"{when}: a node has used {_usage.Memory >> 20} MiB of memory");
        }
    }

    private static string[] Fill(int first, int rows) =>
        [
            "CREATE TABLE IF NOT EXISTS filler(id INTEGER PRIMARY KEY, v)",
            $"WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i + 1 < {rows}) "
                + $"REPLACE INTO filler SELECT {first} + i, randomblob(4000) FROM s",
        ];

    private static async Task RepeatAsync(
        Func<SeededRandom, Task> request,
        SeededRandom random,
        int pauseSeconds,
        CancellationToken stop
    )
    {
        while (!stop.IsCancellationRequested)
        {
            await request(random);
            await PauseAsync(random, pauseSeconds, stop);
        }
    }

    private static async Task PauseAsync(SeededRandom random, int secondsMax, CancellationToken stop) =>
        await Task.Delay(random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(secondsMax)), stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task WriteAsync(HttpDatabase database, SeededRandom random)
    {
        int rows = random.Next(1, random.Chance(300) ? RowsMax : RowsMax / 4);
        int first = random.Next(0, RowsMax - rows);
        string range = $"id >= {first} AND id < {first + rows}";
        (string kind, string[] sql) = random.Next(0, 19) switch
        {
            < 8 => ("bulk writes", Fill(first, rows)),
            < 16 => ("overwrites", [$"UPDATE filler SET v = randomblob(4000) WHERE {range}"]),
            < 19 => ("deletions", [$"DELETE FROM filler WHERE {range}"]),
            _ => ("oversized writes", Fill(RowsMax, diskMegabytes / 2 * RowsPerMegabyte)),
        };
        Record(kind, await database.WriteAsync(sql));
    }

    private async Task IdleAsync(GraftDataSource source, SeededRandom random, CancellationToken stop)
    {
        try
        {
            await using DbConnection connection = await source.OpenConnectionAsync(CancellationToken.None);
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = "BEGIN DEFERRED";
            await command.ExecuteNonQueryAsync(CancellationToken.None);
            command.CommandText = "SELECT count(*) FROM accounts";

            // Each statement restarts the idle timeout.
            for (int left = random.Next(1, 20); left > 0 && !stop.IsCancellationRequested; left--)
            {
                await command.ExecuteScalarAsync(CancellationToken.None);
                await PauseAsync(random, secondsMax: 20, stop);
            }

            Record("idle transactions", Answer.Found([]));
        }
        catch (DbException ended)
        {
            Record("idle transactions", Answer.Not(isUnknown: false, ended.Message));
        }
    }

    private async Task BackUpAsync(ClusterCommands commands)
    {
        string file = Path.Join(machines[0].Directory, "pressure-backup.db");
        (int code, string output) = await commands.TypeAsync(CancellationToken.None, "backup", file);
        File.Delete(file);
        Record("backups", code == 0 ? Answer.Found([]) : Answer.Not(isUnknown: false, output));
    }

    private void Record(string kind, Answer answer)
    {
        // Each kind has one sender.
        (int succeeded, int sent) = _counts.GetValueOrDefault(kind);
        _counts[kind] = (succeeded + (answer.Outcome == Operation.Ok ? 1 : 0), sent + 1);
        timeline.Add($"{kind}: {answer.Outcome} {answer.Why.ReplaceLineEndings(" ")}");
    }
}
