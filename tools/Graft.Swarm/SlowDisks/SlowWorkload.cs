using System.Text;
using Graft.Client;

namespace Graft.Swarm;

/// <summary>Writes through clients with default options, and checks that the writes commit exactly once.</summary>
internal sealed class SlowWorkload(SlowCluster cluster)
{
    private readonly List<string> _acknowledged = [];
    private int _commands;

    /// <summary>Requires that a new client, which must first open a session, commits a write in time.</summary>
    internal async Task ExpectWriteAsync(int seconds, string circumstance)
    {
        bool isDone = false;
        StartClient(() => isDone, () => isDone = true);
        await cluster.ExpectAsync(() => isDone, seconds, $"{circumstance}, a write commits");
    }

    /// <summary>Starts a client that writes until a condition holds.</summary>
    internal void StartClient(Func<bool> shouldStop, Action? onCommitted = null) =>
        cluster.Loop.Root.Start(async () =>
        {
            var options = new ClientOptions { Seeds = [.. cluster.Nodes.Select(static node => node.Address)] };
            var seams = new ClientSeams
            {
                Network = cluster.Network.At("client"),
                Time = cluster.Loop.Root.Time,
                Seed = cluster.Random.NextUInt64(),
            };
            await using var client = new GraftClient(options, seams);
            while (!shouldStop())
            {
                if (await TryWriteAsync(client))
                {
                    onCommitted?.Invoke();
                }

                await cluster.Loop.DelayAsync(TimeSpan.FromMilliseconds(cluster.Random.Next(1, 500)));
            }
        });

    /// <summary>Gives the leader 320 KiB to write within a fraction of a second, and waits for the commit.</summary>
    internal Task WriteBulkAsync(SlowNode leader) => SlowCluster.CallAsync(leader, async group =>
        {
            var options = new WriteOptions { Timeout = TimeSpan.FromMinutes(1) };
            List<Task> writes = [];
            for (int i = 0; i < 80; i++)
            {
                writes.Add(group.WriteAsync(new byte[4 << 10], options, CancellationToken.None).AsTask());
                await Task.Delay(TimeSpan.FromMilliseconds(2), leader.Process!.Time, CancellationToken.None);
            }

            await Task.WhenAll(writes);
            return writes.Count;
        });

    internal async Task CheckStateAsync(SlowNode node)
    {
        string[] expected = [.. _acknowledged];
        QueryResult result = await SlowCluster.CallAsync(node, static group =>
            group.QueryAsync(default, cancellation: CancellationToken.None).AsTask()
        );
        string state = Encoding.UTF8.GetString(result.Answer.Span);
        string? wrong = Array.Find(expected, command => state.AsSpan().Count(command) != 1);
        cluster.Loop.Require(wrong is null, $"an acknowledged write is applied exactly once: {wrong} on {node.Name}");
    }

    private async Task<bool> TryWriteAsync(GraftClient client)
    {
        (string command, TimeSpan began) = ($"<{++_commands}>", cluster.Loop.Elapsed);
        try
        {
            await client.WriteAsync(Encoding.UTF8.GetBytes(command), cancellation: CancellationToken.None);
            _acknowledged.Add(command);
            cluster.Record("writes", $"{command} after {cluster.Loop.Elapsed - began}");
            return true;
        }
        catch (GraftException failure)
        {
            cluster.Record("failed writes", $"{command} {failure.Message}");
            return false;
        }
    }
}
