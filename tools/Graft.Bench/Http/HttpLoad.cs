using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Graft.Bench.Http;

/// <summary>A closed-loop load of HTTP requests.</summary>
internal static class HttpLoad
{
    private static readonly string Text = new('x', 100);

    // In its first seconds, a server is JIT-compiling on the cores that it shares with the clients.
    private const int WarmingClients = 16;
    private const double WarmingSeconds = 15;

    /// <summary>Creates the benchmark table and warms up the servers.</summary>
    /// <exception cref="BenchmarkFailedException">The server rejected a request.</exception>
    internal static async Task PrepareAsync(Uri server, CancellationToken cancellation)
    {
        using (var caller = new HttpCaller(new Uri(server, "/db/execute")))
        {
            caller.Send("[\"CREATE TABLE bench (id INTEGER PRIMARY KEY, n INTEGER, t TEXT)\"]");
            while (!caller.Receive()) { }
        }

        await RunAsync(server, WarmingClients, rows: 1, WarmingSeconds, cancellation);
    }

    /// <summary>Inserts rows into the benchmark table for the given time.</summary>
    /// <exception cref="BenchmarkFailedException">A request failed.</exception>
    internal static Task<HttpRun> RunAsync(
        Uri server,
        int clients,
        int rows,
        double seconds,
        CancellationToken cancellation
    )
    {
        var url = new Uri(server, rows > 1 ? "/db/execute?transaction" : "/db/execute");
        long number = 0;
        return RunAsync(url, clients, () => Body(number++, rows), seconds, cancellation);
    }

    /// <summary>
    /// Runs the clients for the given time. All run on one thread, because thread wake-ups would take CPU time from the
    /// servers.
    /// </summary>
    /// <exception cref="BenchmarkFailedException">A request failed.</exception>
    internal static async Task<HttpRun> RunAsync(
        Uri url,
        int clients,
        Func<string> nextBody,
        double seconds,
        CancellationToken cancellation
    )
    {
        bool isMeasured = false;
        bool shouldContinue = true;
        var done = new List<long>();
        Task running = Task.Factory.StartNew(
            Loop,
            cancellation,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        double measured;
        try
        {
            await Task.Delay(TimeSpan.FromSeconds(Math.Clamp(seconds / 3, 1, 5)), cancellation);
            long start = Stopwatch.GetTimestamp();
            Volatile.Write(ref isMeasured, true);
            await Task.Delay(TimeSpan.FromSeconds(seconds), cancellation);
            Volatile.Write(ref isMeasured, false);
            measured = Stopwatch.GetElapsedTime(start).TotalSeconds;
        }
        finally
        {
            Volatile.Write(ref shouldContinue, false);
            await running;
        }

        double[] times = [.. done.Order().Select(static ticks => ticks * 1000.0 / Stopwatch.Frequency)];
        return times.Length == 0
            ? throw new BenchmarkFailedException("No request completed during the measurement.")
            : new HttpRun(times.Length / measured, times[times.Length / 2], times[(int)(times.Length * 0.99)]);

        void Loop()
        {
            var callers = new Dictionary<Socket, HttpCaller>();
            try
            {
                for (int client = 0; client < clients; client++)
                {
                    var caller = new HttpCaller(url);
                    callers.Add(caller.Socket, caller);
                    caller.Send(nextBody());
                }

                var readable = new List<Socket>();
                while (callers.Count > 0)
                {
                    readable.Clear();
                    readable.AddRange(callers.Keys);
                    if (readable.Count > 1)
                    {
                        Socket.Select(readable, null, null, HttpCaller.Patience);
                        if (readable.Count == 0)
                        {
                            throw new BenchmarkFailedException(
                                $"{url} sent no response for {HttpCaller.Patience.TotalSeconds:0} s."
                            );
                        }
                    }

                    foreach (Socket socket in readable)
                    {
                        HttpCaller caller = callers[socket];
                        if (!caller.Receive())
                        {
                            continue;
                        }

                        if (Volatile.Read(ref isMeasured))
                        {
                            done.Add(Stopwatch.GetTimestamp() - caller.SentAt);
                        }

                        if (Volatile.Read(ref shouldContinue))
                        {
                            caller.Send(nextBody());
                        }
                        else
                        {
                            callers.Remove(socket);
                            caller.Dispose();
                        }
                    }
                }
            }
            finally
            {
                foreach (HttpCaller caller in callers.Values)
                {
                    caller.Dispose();
                }
            }
        }
    }

    private static string Body(long number, int rows)
    {
        var body = new StringBuilder("[");
        for (int row = 0; row < rows; row++)
        {
            body.Append(row == 0 ? "" : ",")
                .Append(
                    CultureInfo.InvariantCulture,
                    $"[\"INSERT INTO bench(n, t) VALUES (?, ?)\",{number},\"{Text}\"]"
                );
        }

        return body.Append(']').ToString();
    }
}
