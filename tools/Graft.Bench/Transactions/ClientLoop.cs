using System.Net.Sockets;
using Graft.Bench.Http;

namespace Graft.Bench.Transactions;

/// <summary>Runs clients on one thread, because thread wake-ups would take CPU time from the servers.</summary>
internal static class ClientLoop
{
    /// <summary>Runs the clients until all have finished.</summary>
    internal static Task RunAsync(IReadOnlyList<LoopClient> clients) =>
        Task.Factory.StartNew(
            () =>
            {
                try
                {
                    Run(clients.ToDictionary(static client => client.Socket));
                }
                finally
                {
                    foreach (LoopClient client in clients)
                    {
                        client.Dispose();
                    }
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private static void Run(Dictionary<Socket, LoopClient> clients)
    {
        foreach (LoopClient client in clients.Values)
        {
            client.Start();
        }

        var readable = new List<Socket>();
        while (clients.Count > 0)
        {
            readable.Clear();
            TimeSpan timeout = HttpCaller.Patience;
            foreach ((Socket socket, LoopClient client) in clients)
            {
                TimeSpan pause = client.SendIfDue();
                if (pause == default)
                {
                    readable.Add(socket);
                }
                else
                {
                    timeout = pause < timeout ? pause : timeout;
                }
            }

            if (readable.Count == 0)
            {
                Thread.Sleep(timeout);
                continue;
            }

            bool isPausing = readable.Count < clients.Count;
            if (clients.Count > 1)
            {
                Socket.Select(readable, null, null, timeout);
            }

            if (readable.Count == 0 && !isPausing)
            {
                throw new BenchmarkFailedException($"The server sent no response for {timeout.TotalSeconds:0} s.");
            }

            foreach (Socket socket in readable)
            {
                if (!clients[socket].Receive())
                {
                    clients.Remove(socket);
                }
            }
        }
    }
}
