using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Graft.NodeProcess;
using Graft.Sqlite;

namespace Graft.Bench.Programs;

/// <summary>
/// A program that knows nothing of Graft: it inserts rows into a SQLite file, each in a transaction of its own.
/// </summary>
internal static class FileWriter
{
    /// <summary>The first of its arguments.</summary>
    internal const string Verb = "file-writer";

    /// <summary>Carries out each <see cref="LoadOrder"/> that comes, until the connection ends.</summary>
    /// <param name="path">The file.</param>
    /// <param name="synchronous">The value of SQLite's pragma.</param>
    /// <param name="port">Where on loopback the orders come from.</param>
    internal static int Run(string path, string synchronous, string port)
    {
        const OpenFlags Flags = OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex;
        using var database = SqliteConnection.Open(SqliteLibrary.Load(path: null), path, Flags, vfs: null);
        database.Execute($"PRAGMA journal_mode=WAL; PRAGMA synchronous={synchronous}; PRAGMA busy_timeout=60000");
        database.Execute("CREATE TABLE IF NOT EXISTS bench(id INTEGER PRIMARY KEY, value BLOB)");
        using SqliteStatement insert = database.Prepare("INSERT INTO bench(value) VALUES (randomblob(?))");
        using var link = new TcpClient { NoDelay = true };
        link.Connect(IPAddress.Loopback, int.Parse(port, CultureInfo.InvariantCulture));
        using var orders = new StreamReader(link.GetStream());
        using var answers = new StreamWriter(link.GetStream()) { AutoFlush = true };
        while (orders.ReadLine() is { } line && LoadOrder.Parse(line) is { } order)
        {
            Insert(insert, order.Size, order.Before);
            answers.WriteLine(LoadOrder.Measuring);
            List<long> times = Insert(insert, order.Size, order.Seconds);
            answers.WriteLine(LoadOrder.Measured);
            answers.WriteLine(LoadResult.Of(times, failed: 0, (double)times.Sum() / Stopwatch.Frequency));
        }

        return BenchCommand.Success;
    }

    private static List<long> Insert(SqliteStatement insert, int bytes, double seconds)
    {
        List<long> times = [];
        long began = Stopwatch.GetTimestamp();
        for (long last = began; Stopwatch.GetElapsedTime(began, last).TotalSeconds < seconds; last += times[^1])
        {
            insert.BindInteger(1, bytes);
            insert.Run();
            times.Add(Stopwatch.GetTimestamp() - last);
        }

        return times;
    }
}
