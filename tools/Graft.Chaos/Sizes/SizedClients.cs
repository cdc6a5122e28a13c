using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>Clients that repeatedly write one row and read another, recording each latency including retries.</summary>
/// <param name="database">The database to call.</param>
/// <param name="count">The number of clients.</param>
/// <param name="rows">The number of rows available for reading.</param>
/// <param name="random">The random source for the workload.</param>
internal sealed class SizedClients(SizedDatabase database, int count, long rows, SeededRandom random)
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly long[] _written = new long[count];

    internal ClientWaits Waits { get; } = new();

    /// <summary>The number of rows written.</summary>
    internal long Written => _written.Sum();

    internal Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(
            Enumerable
                .Range(0, count)
                .Select(client =>
                {
                    SeededRandom own = random.Fork();
                    return Task.Run(() => RunAsync(client, own, stop), CancellationToken.None);
                })
        );

    private async Task RunAsync(int client, SeededRandom own, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Task.Delay(own.Next(TimeSpan.Zero, LongestPause), CancellationToken.None);
            int place = own.Next(0, LayerRun.Count - 1);
            double begin = Timeline.Now;
            await database.WriteAsync(
                place,
                ["INSERT OR IGNORE INTO notes VALUES (?, ?)", client, _written[client] + 1],
                CancellationToken.None
            );
            _written[client]++;
            Waits.Add(begin, Timeline.Now);

            begin = Timeline.Now;
            string sql = $"SELECT length(payload) FROM items WHERE id = {own.Next(1, (int)rows)}";
            await database.ReadAsync(place, sql, CancellationToken.None);
            Waits.Add(begin, Timeline.Now);
        }
    }
}
