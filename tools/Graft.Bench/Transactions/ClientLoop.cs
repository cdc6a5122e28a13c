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

        var answered = new List<Socket>();
        while (clients.Count > 0)
        {
            answered.Clear();
            TimeSpan patience = HttpCaller.Patience;
            foreach ((Socket socket, LoopClient client) in clients)
            {
                TimeSpan pause = client.SendIfDue();
                if (pause == default)
                {
                    answered.Add(socket);
                }
                else
                {
                    patience = pause < patience ? pause : patience;
                }
            }

            if (answered.Count == 0)
            {
                Thread.Sleep(patience);
                continue;
            }

            bool isPausing = answered.Count < clients.Count;
            if (clients.Count > 1)
            {
                Socket.Select(answered, null, null, patience);
            }

            if (answered.Count == 0 && !isPausing)
            {
                throw new BenchmarkFailedException($"No answer came for {patience.TotalSeconds:0} s.");
            }

            foreach (Socket socket in answered)
            {
                if (!clients[socket].Receive())
                {
                    clients.Remove(socket);
                }
            }
        }
    }
}
