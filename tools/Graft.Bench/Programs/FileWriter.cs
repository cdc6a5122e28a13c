using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Graft.NodeProcess;
using Graft.Sqlite;

namespace Graft.Bench.Programs;

/// <summary>An application that is unaware of Graft. It commits rows to SQLite, or appends to a file.</summary>
internal static class FileWriter
{
    /// <summary>The first command line argument, which selects this program.</summary>
    internal const string Verb = "file-writer";

    internal const string Fsync = "fsync";
    internal const string SynchronousOpen = "O_SYNC";

    /// <summary>Executes each received <see cref="LoadOrder"/> until the connection closes.</summary>
    /// <param name="path">The database file.</param>
    /// <param name="synchronous">The value of SQLite's <c>synchronous</c> pragma.</param>
    /// <param name="reconnects">Whether each transaction opens and closes its own SQLite connection.</param>
    /// <param name="port">The loopback port to connect to for commands.</param>
    internal static int Run(string path, string synchronous, bool reconnects, string port)
    {
        const OpenFlags Flags = OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex;
        const string InsertSql = "INSERT INTO bench(value) VALUES (randomblob(?))";
        var library = SqliteLibrary.Load(path: null);
        using (SqliteConnection setup = Open())
        {
            setup.Execute("PRAGMA journal_mode=WAL");
            setup.Execute("CREATE TABLE IF NOT EXISTS bench(id INTEGER PRIMARY KEY, value BLOB)");
        }

        if (reconnects)
        {
            return Serve(port, ConnectAndInsert);
        }

        using SqliteConnection persistent = Open();
        using SqliteStatement prepared = persistent.Prepare(InsertSql);
        return Serve(port, bytes => Insert(prepared, bytes));

        SqliteConnection Open()
        {
            var database = SqliteConnection.Open(library, path, Flags, vfs: null);
            database.Execute($"PRAGMA busy_timeout=60000; PRAGMA synchronous={synchronous}");
            return database;
        }

        void ConnectAndInsert(int bytes)
        {
            using SqliteConnection database = Open();
            using SqliteStatement insert = database.Prepare(InsertSql);
            Insert(insert, bytes);
        }
    }

    /// <summary>Appends durably to a file, with <see cref="Fsync"/> or <see cref="SynchronousOpen"/>.</summary>
    internal static int Append(string path, string method, string port)
    {
        FileOptions options = method == SynchronousOpen ? FileOptions.WriteThrough : FileOptions.None;
        using var file = new FileStream(
            path,
            FileMode.Append,
            FileAccess.Write,
            FileShare.Read,
            bufferSize: 0,
            options
        );
        return Serve(port, bytes =>
        {
            file.Write(RandomNumberGenerator.GetBytes(bytes));
            file.Flush(flushToDisk: method == Fsync);
        });
    }

    private static void Insert(SqliteStatement insert, int bytes)
    {
        insert.BindInteger(1, bytes);
        insert.Run();
    }

    private static int Serve(string port, Action<int> insert)
    {
        using var link = new TcpClient { NoDelay = true };
        link.Connect(IPAddress.Loopback, int.Parse(port, CultureInfo.InvariantCulture));
        using var orders = new StreamReader(link.GetStream());
        using var answers = new StreamWriter(link.GetStream()) { AutoFlush = true };
        while (orders.ReadLine() is { } line && LoadOrder.Parse(line) is { } order)
        {
            Measure(insert, order.Size, order.Before);
            answers.WriteLine(LoadOrder.Measuring);
            List<long> times = Measure(insert, order.Size, order.Seconds);
            answers.WriteLine(LoadOrder.Measured);
            answers.WriteLine(LoadResult.Of(times, failed: 0, (double)times.Sum() / Stopwatch.Frequency));
        }

        return BenchCommand.Success;
    }

    private static List<long> Measure(Action<int> insert, int bytes, double seconds)
    {
        List<long> times = [];
        long began = Stopwatch.GetTimestamp();
        for (long last = began; Stopwatch.GetElapsedTime(began, last).TotalSeconds < seconds; last += times[^1])
        {
            insert(bytes);
            times.Add(Stopwatch.GetTimestamp() - last);
        }

        return times;
    }
}
