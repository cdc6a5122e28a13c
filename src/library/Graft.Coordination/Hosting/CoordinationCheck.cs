using Graft.Client;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>
/// Warns an external client if the cluster does not host the coordination primitives, as is the case with <c>graft
/// start</c>. Calls then wait instead of failing, because the nodes may be upgraded to host the primitives later.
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
    internal async Task RunAsync(CancellationToken cancellationToken)
    {
        CallerContext.Leave();
        try
        {
            await using var data = new GraftClient(options with { Group = GraftNode.DefaultGroup }, seams);
            while (!await RespondsAsync(blocks, cancellationToken))
            {
                if (await RespondsAsync(data, cancellationToken))
                {
                    Log.CoordinationNotHosted(logger, string.Join(", ", options.Seeds));
                    return;
                }
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The host is stopping.
        }
        catch (RejectedException)
        {
            // Wrong cluster or invalid credentials. Each call reports the same error to the application.
        }
    }

    private static async Task<bool> RespondsAsync(GraftClient client, CancellationToken cancellationToken)
    {
        try
        {
            await client.DescribeAsync(ProbeTimeout, cancellationToken);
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
            "The cluster at {Addresses} does not host locks, dictionaries or schedules, so calls to them will wait. "
                + "AddGraftCoordination must be given the address of a .NET application that calls AddGraft and "
                + "registers a coordination primitive, such as with AddGraftLocks. "
                + "Nodes run by graft start do not host coordination primitives."
        )]
        internal static partial void CoordinationNotHosted(ILogger logger, string addresses);
    }
}
