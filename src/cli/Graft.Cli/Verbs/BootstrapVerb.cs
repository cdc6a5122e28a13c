using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft bootstrap</c>: creates a cluster from nodes that are waiting for one.</summary>
internal static class BootstrapVerb
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    // A node closes its connections when it creates the cluster, so a shorter connection failure isn't reported.
    private static readonly TimeSpan FailureGrace = TimeSpan.FromSeconds(2);

    // On a non-loopback address, a node listens for existing members before bootstrapping (FoundingWatch). That wait
    // alone exceeds the usual command timeout.
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    internal static GraftVerb Build(VerbBuilder verbs) =>
        verbs.With(
            new GraftVerb("bootstrap", "Initialize a new cluster", VerbGroup.Membership)
            {
                Examples =
                [
                    "graft bootstrap",
                    "graft bootstrap -c 10.0.0.1:8080,10.0.0.2:8080,10.0.0.3:8080 --timeout 1h",
                ],
                Remarks =
                [
                    "Run graft bootstrap once, after starting the nodes. When all nodes listed in -c",
                    "have reported that they have no data, the first node in the list creates the",
                    "cluster. The other nodes then join that cluster. If the cluster already exists,",
                    "nothing changes and the exit code is 0. An unreachable node might already belong",
                    "to a cluster, so the command waits for that node until --timeout expires.",
                ],
            },
            RunAsync
        );

    private static async Task<int> RunAsync(Invocation run, CancellationToken cancellation)
    {
        long began = run.Terminal.Time.GetTimestamp();
        TimeSpan timeout = run.OutageTimeout == run.Timeout ? run.Timeout : DefaultTimeout;
        string lastReason = "";
        bool wasRequested = false;
        long responded = began;
        while (true)
        {
            (ClusterId? found, bool isQuiet) = (null, false);
            string reason;
            try
            {
                (found, bool isRequested, reason) = await TryAsync(run, cancellation);
                wasRequested |= isRequested;
                responded = run.Terminal.Time.GetTimestamp();
            }
            catch (IOException failure)
            {
                (reason, isQuiet) = (failure.Message, run.Terminal.Time.GetElapsedTime(responded) < FailureGrace);
            }

            if (found is { } cluster)
            {
                await ReportAsync(run, cluster, wasRequested);
                return 0;
            }

            if (run.Terminal.Time.GetElapsedTime(began) >= timeout)
            {
                throw new FailureException(
                    new Failure(
                        FailureCode.Unreachable,
                        $"timed out after {Durations.Format(timeout)} waiting for the cluster"
                    )
                    {
                        Facts =
                        [
                            reason.TrimEnd('.'),
                            .. wasRequested
                                ?
                                [
                                    $"{run.Seeds.First} will still bootstrap the cluster once all nodes respond, "
                                        + "unless it is restarted first",
                                ]
                                : Array.Empty<string>(),
                        ],
                        IsRetryable = true,
                        Hints = [$"graft bootstrap{run.Seeds.CommandSuffix} --timeout 1h"],
                    }
                );
            }

            if (reason != lastReason && !isQuiet)
            {
                lastReason = reason;
                run.Inform($"waiting: {reason}");
            }

            await Task.Delay(Pause, run.Terminal.Time, cancellation);
        }
    }

    private static Task ReportAsync(Invocation run, ClusterId cluster, bool wasRequested) =>
        run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind("ClusterReady", json =>
                {
                    json.WriteString("cluster", cluster.ToString());
                    json.WriteString("address", run.Seeds.First.ToString());
                    json.WriteBoolean("changed", wasRequested);
                })
            : wasRequested ? $"{run.Seeds.First} is now a member of cluster {cluster}\n"
            : $"{run.Seeds.First} is already a member of cluster {cluster}; nothing was changed\n"
        );

    // Try an ordinary client connection first, because a node that is already a member would reject and log a bootstrap
    // handshake.
    private static async Task<(ClusterId? Found, bool IsTold, string Why)> TryAsync(
        Invocation run,
        CancellationToken cancellation
    )
    {
        NodeAddress first = run.Seeds.First;
        try
        {
            await using CallConnection connection = await OpenAsync(run, expected: null, cancellation);
            CallReply reply = await connection.CallAsync(
                CallMethod.Describe,
                GraftNode.DefaultGroup,
                default,
                CallTimeout,
                cancellation
            );
            return GroupInfo.TryRead(reply.Body.Span) is { Leader: not null }
                ? (connection.Server.Cluster, false, "")
                : (
                    null,
                    false,
                    $"{first} is a member of cluster {connection.Server.Cluster}, which currently has no leader."
                );
        }
        catch (HelloRefusedException rejection) when (rejection.Refusal.Code == RefusalCode.Unauthorized)
        {
            throw NotAllowed(rejection);
        }
        catch (HelloRefusedException rejection) when (rejection.Refusal.Code == RefusalCode.NotReady)
        {
            return await RequestBootstrapAsync(run, cancellation);
        }
    }

    // A node remembers the bootstrap request only until the node joins a cluster or restarts, so resend the request on
    // every attempt.
    private static async Task<(ClusterId? Found, bool IsTold, string Why)> RequestBootstrapAsync(
        Invocation run,
        CancellationToken cancellation
    )
    {
        await using CallConnection connection = await OpenAsync(run, WaitingCall.Expected, cancellation);
        byte[] call = new WaitingCall(ShallFound: true, run.Seeds.Addresses).Encode();
        CallReply reply = await connection.CallAsync(
            CallMethod.Wait,
            GraftNode.DefaultGroup,
            call,
            CallTimeout,
            cancellation
        );
        if (reply.Status == ReplyStatus.Rejected)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"{run.Seeds.First} is a witness, which can't create a cluster")
                {
                    Facts = ["list a node that stores data first in -c"],
                    Outcome = Outcome.NotApplied,
                }
            );
        }

        return WaitingReply.TryRead(reply.Body.Span, out WaitingReply waiting)
            ? (null, true, waiting.Reason)
            : (null, false, $"{run.Seeds.First} sent an unrecognized response to the bootstrap request.");
    }

    private static ValueTask<CallConnection> OpenAsync(
        Invocation run,
        NodeId? expected,
        CancellationToken cancellation
    ) =>
        CallConnection.OpenAsync(
            new CallConnectionOptions { Expected = expected, Credential = run.Credential },
            run.CreateNetwork(),
            run.Seeds.First,
            run.Terminal.Time,
            cancellation
        );

    private static FailureException NotAllowed(HelloRefusedException rejection) =>
        new(
            new Failure(FailureCode.Auth, "the node denied access")
            {
                Facts = [rejection.Refusal.Text.TrimEnd('.')],
                Outcome = Outcome.NotApplied,
                Hints = ["graft help security"],
            }
        );
}
