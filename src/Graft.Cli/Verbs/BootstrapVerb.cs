using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft bootstrap</c>: creates a cluster from nodes that are waiting for one.</summary>
internal static class BootstrapVerb
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    // On a non-loopback address, a node listens for existing members before it bootstraps (FoundingWatch). That alone
    // exceeds the usual command timeout.
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    internal static GraftVerb Build(VerbBuilder verbs) =>
        verbs.With(
            new GraftVerb("bootstrap", "Create the cluster, once, when its nodes wait for it", VerbGroup.Membership)
            {
                Examples =
                [
                    "graft bootstrap",
                    "graft bootstrap -c 10.0.0.1:8080,10.0.0.2:8080,10.0.0.3:8080 --timeout 1h",
                ],
                Remarks =
                [
                    "The first node of -c creates the cluster, when all nodes of -c have said that",
                    "they have no data. The others join it. If there is a cluster already, nothing",
                    "changes, and the exit code is 0. If a node doesn't answer, the command waits for",
                    "as long as --timeout says: that node may belong to a cluster.",
                ],
            },
            RunAsync
        );

    private static async Task<int> RunAsync(Invocation run, CancellationToken cancellation)
    {
        long began = run.Terminal.Time.GetTimestamp();
        TimeSpan timeout = run.OutageTimeout == run.Timeout ? run.Timeout : DefaultTimeout;
        string said = "";
        bool wasTold = false;
        while (true)
        {
            (ClusterId? found, bool isTold, string why) = await TryAsync(run, cancellation);
            wasTold |= isTold;
            if (found is { } cluster)
            {
                await ReportAsync(run, cluster, wasTold);
                return 0;
            }

            if (run.Terminal.Time.GetElapsedTime(began) >= timeout)
            {
                throw new FailureException(
                    new Failure(FailureCode.Unreachable, $"there was no cluster after {Durations.Format(timeout)}")
                    {
                        Facts =
                        [
                            why.TrimEnd('.'),
                            .. wasTold
                                ?
                                [
                                    $"{run.Seeds.First} founds one as soon as all have answered, unless it's restarted before",
                                ]
                                : Array.Empty<string>(),
                        ],
                        IsRetryable = true,
                        Hints = [$"graft bootstrap{run.Seeds.CommandSuffix} --timeout 1h"],
                    }
                );
            }

            if (why != said)
            {
                said = why;
                run.Inform($"waiting: {why}");
            }

            await Task.Delay(Pause, run.Terminal.Time, cancellation);
        }
    }

    private static Task ReportAsync(Invocation run, ClusterId cluster, bool wasTold) =>
        run.Terminal.Out.WriteAsync(
            run.IsJson ? JsonText.OfKind("ClusterReady", json =>
                {
                    json.WriteString("cluster", cluster.ToString());
                    json.WriteString("address", run.Seeds.First.ToString());
                    json.WriteBoolean("changed", wasTold);
                })
            : wasTold ? $"{run.Seeds.First} belongs to cluster {cluster} now\n"
            : $"{run.Seeds.First} belongs to cluster {cluster} already; nothing was changed\n"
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
                : (null, false, $"{first} belongs to cluster {connection.Server.Cluster}, which nobody leads now.");
        }
        catch (HelloRefusedException refused) when (refused.Refusal.Code == RefusalCode.Unauthorized)
        {
            throw NotAllowed(refused);
        }
        catch (HelloRefusedException waits) when (waits.Refusal.Code == RefusalCode.NotReady)
        {
            return await RequestBootstrapAsync(run, cancellation);
        }
        catch (IOException failure)
        {
            return (null, false, failure.Message);
        }
    }

    // The bootstrap request lasts only until the node has a cluster or restarts, so send it on every attempt.
    private static async Task<(ClusterId? Found, bool IsTold, string Why)> RequestBootstrapAsync(
        Invocation run,
        CancellationToken cancellation
    )
    {
        try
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
            return WaitingReply.TryRead(reply.Body.Span, out WaitingReply waiting)
                ? (null, true, waiting.Reason)
                : (null, false, $"{run.Seeds.First} can't say what it waits for.");
        }
        catch (IOException failure)
        {
            return (null, false, failure.Message);
        }
    }

    private static ValueTask<CallConnection> OpenAsync(
        Invocation run,
        NodeId? expected,
        CancellationToken cancellation
    ) =>
        CallConnection.OpenAsync(
            new CallConnectionOptions { Expected = expected, Credential = run.Credential },
            new SocketNetwork(new SocketNetworkOptions { Tls = run.TlsOfCalls }),
            run.Seeds.First,
            run.Terminal.Time,
            cancellation
        );

    private static FailureException NotAllowed(HelloRefusedException refused) =>
        new(
            new Failure(FailureCode.Auth, "the node doesn't allow this")
            {
                Facts = [refused.Refusal.Text.TrimEnd('.')],
                Outcome = Outcome.NotApplied,
                Hints = ["graft help security"],
            }
        );
}
