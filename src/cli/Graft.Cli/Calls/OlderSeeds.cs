using Graft.Network;

namespace Graft.Cli;

/// <summary>Explains a failed HTTP request by the node's release, which HTTP responses don't show.</summary>
internal static class OlderSeeds
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Runs a command. If it fails for a missing route and a seed is too old, reports that instead.</summary>
    internal static async Task<int> ExplainFailureAsync(
        Invocation run,
        Func<Invocation, CancellationToken, Task<int>> command,
        CancellationToken cancellation
    )
    {
        try
        {
            return await command(run, cancellation);
        }
        catch (FailureException failed) when (failed.Failure.IsMissingRoute)
        {
            throw new FailureException(await ExplainAsync(run, failed.Failure, cancellation));
        }
    }

    private static async Task<Failure> ExplainAsync(Invocation run, Failure failure, CancellationToken cancellation)
    {
        foreach (NodeAddress seed in run.Seeds.Addresses)
        {
            try
            {
                await run.Lines.OpenAsync(run, seed, run.TimeoutAtMost(ConnectTimeout), cancellation);
            }
            catch (OlderReleaseException old)
            {
                return FailureMap.Of(old, CallKind.Read, run.Seeds, run.Timeout, null)! with
                {
                    Outcome = failure.Outcome,
                };
            }
            catch (Exception other) when (other is IOException or OperationCanceledException)
            {
                // Another seed may have received the request.
            }
        }

        return failure;
    }
}
