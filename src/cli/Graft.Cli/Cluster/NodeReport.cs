using Graft.Network;

namespace Graft.Cli;

/// <summary>The health report that a node returns about itself.</summary>
/// <param name="Vitals">The reported values.</param>
/// <param name="ClockOffset">
/// How far the node's clock is ahead of this machine's, to within half of <paramref name="RoundTrip"/>.
/// </param>
/// <param name="RoundTrip">The round-trip time of the call.</param>
internal sealed record NodeReport(NodeVitals Vitals, TimeSpan ClockOffset, TimeSpan RoundTrip)
{
    /// <summary>Queries one specific node, without forwarding or failover.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="node">The node's address.</param>
    /// <param name="timeout">The timeout for each step.</param>
    /// <param name="isMeasured">Whether to make a warm-up call first, so that the timing excludes cold code.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <exception cref="FailureException">The node does not respond, or rejects the credentials.</exception>
    internal static async Task<NodeReport> QueryAsync(
        Invocation run,
        NodeAddress node,
        TimeSpan timeout,
        bool isMeasured,
        CancellationToken cancellation
    )
    {
        try
        {
            CallConnection connection = await run.Lines.OpenAsync(run, node, timeout, cancellation);
            if (isMeasured)
            {
                await connection.CallAsync(
                    CallMethod.Vitals,
                    connection.Server.Group ?? GraftNode.DefaultGroup,
                    default,
                    timeout,
                    cancellation
                );
            }

            long began = run.Terminal.Time.GetTimestamp();
            CallReply reply = await connection.CallAsync(
                CallMethod.Vitals,
                connection.Server.Group ?? GraftNode.DefaultGroup,
                default,
                timeout,
                cancellation
            );
            return Read(node, reply, run.Terminal.Time.GetElapsedTime(began), run.Terminal.Time.GetUtcNow());
        }
        catch (OlderReleaseException old)
        {
            // The health rules tell the operator about such a member.
            return new NodeReport(old.Report, TimeSpan.Zero, TimeSpan.Zero);
        }
        catch (HelloRefusedException refused)
        {
            throw new FailureException(
                new Failure(
                    refused.Refusal.Code == RefusalCode.Unauthorized ? FailureCode.Auth : FailureCode.Error,
                    refused.Message.TrimEnd('.')
                )
            );
        }
        catch (IOException exception)
        {
            throw new FailureException(
                new Failure(FailureCode.Unreachable, $"{node} is not responding")
                {
                    Facts = [exception.Message.TrimEnd('.')],
                }
            );
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted"));
        }
    }

    /// <summary>Returns a node's report, or null if the query fails or is canceled.</summary>
    internal static async Task<NodeVitals?> TryReadVitalsAsync(
        Invocation run,
        NodeAddress node,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            return (await QueryAsync(run, node, timeout, isMeasured: false, cancellation)).Vitals;
        }
        catch (FailureException)
        {
            return null;
        }
    }

    private static NodeReport Read(NodeAddress node, CallReply reply, TimeSpan roundTrip, DateTimeOffset now)
    {
        if (reply.Status == ReplyStatus.Done && NodeVitals.TryRead(reply.Body.Span) is { } vitals)
        {
            return new NodeReport(
                vitals,
                vitals.Clock is { } clock ? clock - (now - (roundTrip / 2)) : TimeSpan.Zero,
                roundTrip
            );
        }

        string reason =
            reply.Status != ReplyStatus.Done && FailureReply.TryRead(reply.Body.Span, out FailureReply failure)
                ? failure.Text.TrimEnd('.')
                : "this version of graft can't parse the response";
        throw new FailureException(
            new Failure(FailureCode.Error, $"failed to get a health report from {node}") { Facts = [reason] }
        );
    }
}
