using Graft.Client;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>
/// Warns an external client if its cluster does not host the coordination primitives, like one run by <c>graft
/// start</c>. Calls only wait in that case, because the nodes may be upgraded to host them later.
/// </summary>
internal sealed partial class CoordinationCheck(
    GraftClient blocks,
    ClientOptions options,
    ClientSeams? seams,
    ILogger<GraftCoordination> logger
)
{
    // Long enough for nodes that start at the same time as this application.
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Completes once the cluster has responded, with or without the coordination group.</summary>
    internal async Task RunAsync(CancellationToken over)
    {
        try
        {
            await using var data = new GraftClient(options with { Group = GraftNode.DefaultGroup }, seams);
            while (!await RespondsAsync(blocks, over))
            {
                if (await RespondsAsync(data, over))
                {
                    Log.NoBlocks(logger, string.Join(", ", options.Seeds));
                    return;
                }
            }
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            // The host is stopping.
        }
        catch (RejectedException)
        {
            // Wrong cluster or invalid credentials. Each call reports that itself.
        }
    }

    private static async Task<bool> RespondsAsync(GraftClient client, CancellationToken over)
    {
        try
        {
            await client.DescribeAsync(ProbeTimeout, over);
            return true;
        }
        catch (ReadFailedException)
        {
            return false;
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            2008,
            LogLevel.Warning,
            "The cluster at {Addresses} has no locks, dictionaries or schedules, so calls of them wait. "
                + "AddGraftCoordination needs the address of a .NET program that calls AddGraft and AddGraftLocks, or "
                + "another block. The nodes of graft start have none."
        )]
        internal static partial void NoBlocks(ILogger logger, string addresses);
    }
}
