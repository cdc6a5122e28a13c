using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Handles RPCs from clients and other nodes.</summary>
internal sealed class CallService(
    NodeRuntime runtime,
    LeaderRequests leaderRequests,
    INodeGuard? guard,
    Func<GroupId, ValueTask<NodeVitals>> vitals,
    Action<ReadOnlyMemory<byte>>? onNotification
)
{
    /// <summary>
    /// The maximum number of times a request is forwarded. A request reaches this limit only if the forwarding nodes
    /// disagree about the leader.
    /// </summary>
    internal const int HopsMax = 3;

    // Leaves space for the few bytes that precede the result in a reply.
    private const int ResultBytesMax = WireLimits.CallBodyBytesMax - 64;

    private readonly CallAudit _audit = new(runtime, guard as IAuditingGuard);
    private int _reads;

    /// <inheritdoc cref="NodeSeams.Router"/>
    internal ICallRouter? Router { get; init; }

    /// <inheritdoc cref="NodeSeams.ManagesGroups"/>
    internal bool ManagesGroups { private get; init; }

    /// <summary>Null if the node is backed up in another way.</summary>
    internal BackupService? Backups { private get; init; }

    /// <summary>Serves <see cref="CallMethod.MemberVitals"/>.</summary>
    internal required Func<GroupActor, CallRequest, CancellationToken, Task<byte[]>> RelayVitals { private get; init; }

    /// <summary>Serves <see cref="CallMethod.CompareResults"/>.</summary>
    internal required Func<ReadOnlyMemory<byte>, byte[]> CompareResults { private get; init; }

    /// <summary>Changes the members of all groups.</summary>
    internal required Func<MembersRequest, TimeSpan, CancellationToken, Task<MembersChanged>> ChangeAllGroups
    {
        private get;
        init;
    }

    /// <summary>Returns whether the cluster may have named groups that this node doesn't know of yet.</summary>
    internal required Func<TimeSpan, CancellationToken, Task<bool>> MayHaveNamedGroups { private get; init; }

    /// <summary>Serves <see cref="CallMethod.Profile"/>.</summary>
    internal required Func<GroupActor, MemberProfile> Profile { private get; init; }

    /// <summary>Serves <see cref="CallMethod.ClaimLeadership"/>, given the caller, the term and the priority.</summary>
    internal required Func<GroupActor, NodeId, Term, int, Task<string?>> YieldLeadership { private get; init; }

    internal ValueTask<CallReply> ServeAsync(CallRequest request, CancellationToken cancellation) =>
        request.Method is CallMethod.Sql or CallMethod.Read ? ReadAsync(request, cancellation)
        : _audit.Describe(request) is { } audit
            ? _audit.RecordAsync(audit, request, DispatchAsync(request, cancellation))
        : DispatchAsync(request, cancellation);

    // Returns the guard of the group that the call addresses.
    private async ValueTask<INodeGuard?> FindGuardAsync(CallRequest request, CancellationToken cancellation) =>
        guard is IAuditingGuard accounts && request.Caller.Node is null
            ? await accounts.ForCallAsync(
                request.Caller,
                request.Group,
                request.Method,
                request.Remaining,
                cancellation
            )
            : guard;

    private async ValueTask<CallReply> DispatchAsync(CallRequest request, CancellationToken cancellation)
    {
        try
        {
            INodeGuard? groupGuard = await FindGuardAsync(request, cancellation);
            if (await ServeWithoutGroupAsync(request, cancellation) is { } reply)
            {
                return reply;
            }

            if (
                (IsPeerQuery(request) ? runtime.FindHosted(request.Group) : runtime.Find(request.Group))
                is not { } group
            )
            {
                return DescribeMissing(request);
            }

            // Calls from nodes aren't checked: the calling node has authenticated, and a forwarded request was
            // authorized by the node that received it from the client.
            INodeGuard? clientGuard = request.Caller.Node is null ? groupGuard : null;
            if (request.Method == CallMethod.Backup)
            {
                // No node sends or forwards this request, so a caller's node ID is no reason to skip the check.
                groupGuard?.AdmitBackup(request.Caller);
            }
            else if (clientGuard is not null && request.Method != CallMethod.Write)
            {
                // An application's guard can't name the internal method, and would permit it only to administrators.
                clientGuard.Admit(
                    request.Caller,
                    request.Method switch
                    {
                        CallMethod.ListKnownGroups => CallMethod.ListMembers,
                        CallMethod.MemberVitals => CallMethod.Vitals,
                        _ => request.Method,
                    }
                );
            }

            return request.Method switch
            {
                CallMethod.Write => await WriteAsync(group, request, clientGuard, cancellation),
                CallMethod.Describe => await DescribeAsync(group, request),
                CallMethod.ChangeMembers when await FindClusterChangeAsync(request, cancellation) is { } all => Changed(
                    await ChangeAllGroups(all, request.Remaining, cancellation)
                ),
                CallMethod.ChangeMembers or CallMethod.PlanMembers or CallMethod.ListMembers => Done(
                    WriteReply.Encode(
                        await leaderRequests.RequestAsync(
                            group,
                            request.Method,
                            request.Body.ToArray(),
                            request.Remaining,
                            request.Hops,
                            cancellation
                        )
                    )
                ),
                CallMethod.Removed => HandleRemoved(group, request),
                CallMethod.Transfer => await TransferAsync(group, request, cancellation),
                CallMethod.FindSnapshot => await FindSnapshotAsync(group, request),
                CallMethod.RenewSnapshot => await RenewSnapshotAsync(group, request),
                CallMethod.OfferSnapshot => await OfferSnapshotAsync(group, request),
                CallMethod.Ready => await CheckReadyAsync(group),
                CallMethod.ListGroups => await ListGroupsAsync(group, request, cancellation),
                CallMethod.ListKnownGroups => await ListKnownGroupsAsync(group, request, cancellation),
                CallMethod.Vitals => Done((await vitals(group.Id)).Encode()) with { ChangedNothing = true },
                CallMethod.MemberVitals => Done(await RelayVitals(group, request, cancellation)) with
                {
                    ChangedNothing = true,
                },
                CallMethod.CheckSwitch => CheckSwitch(group, request),
                CallMethod.Space => await ReportSpaceAsync(group, request),
                CallMethod.Backup when Backups is { } backups => Done(await backups.ServeAsync(request, cancellation)),
                CallMethod.Profile when request.Caller.Node is not null => Done(
                    (Profile(group) with { IsOutOfService = runtime.Fitness.IsOutOfService(group) }).Encode()
                ) with
                {
                    ChangedNothing = true,
                },
                CallMethod.ClaimLeadership => await YieldLeadershipAsync(group, request),
                CallMethod.Activity
                    when request.Caller.Node is not null && runtime.Callbacks.ServeActivity is { } serve => Done(
                    serve(group.Id, request.Body)
                ),
                CallMethod.Databases when runtime.Callbacks.ServeDatabases is { } change => Done(
                    WriteReply.Encode(await change(request, cancellation))
                ),
                CallMethod.WriteLock => Done(await LockCall.ServeAsync(group, runtime.Clock, request)),
                CallMethod.CompareResults when request.Caller.Node is not null => Done(
                    CompareResults(request.Body)
                ) with
                {
                    ChangedNothing = true,
                },
                CallMethod.Tell => HandleNotification(request),
                _ => Failure(
                    ReplyStatus.Rejected,
                    RejectReason.Malformed,
                    $"Unknown method {request.Method}; this node {StableText.UnknownMethod}."
                ),
            };
        }
        catch (GraftException exception) when (ToReply(exception) is { } failure)
        {
            return failure;
        }
    }

    // Returns null for an exception that has no status of its own.
    private static CallReply? ToReply(GraftException exception) =>
        exception switch
        {
            OverloadedException overloaded => Failure(ReplyStatus.Rejected, overloaded.Reason, overloaded.Message) with
            {
                RetryAfter = overloaded.RetryAfter,
            },
            MembershipRefusedException refused => new CallReply(
                ReplyStatus.Rejected,
                new FailureReply(refused.Reason, refused.Leader, default, refused.Message)
                {
                    Members = (refused.Refusal, refused.Index),
                }.Encode()
            ),
            RejectedException rejected => Failure(
                ReplyStatus.Rejected,
                rejected.Reason,
                rejected.Message,
                rejected.Leader
            ),
            SessionExpiredException => Failure(ReplyStatus.Rejected, RejectReason.SessionExpired, exception.Message),
            UnknownOutcomeException unknown => new CallReply(
                ReplyStatus.Unknown,
                new FailureReply(
                    unknown.IsAnswerLost ? RejectReason.TooLarge
                        : unknown.IsForgotten ? RejectReason.AnswerForgotten
                        : RejectReason.None,
                    null,
                    unknown.Write,
                    unknown.Message
                ).Encode()
            ),

            // A read can expire just before the call does, while the state machine is still running the query.
            ReadFailedException failed => Failure(ReplyStatus.NotRead, failed.Reason, failed.Message) with
            {
                CancelsWork = failed.Reason == RejectReason.TimedOut,
            },
            _ => null,
        };

    private static bool IsPeerQuery(CallRequest request) =>
        request is { Method: CallMethod.Describe, Caller.Node: not null };

    // These responses reveal no data, so they need no permission.
    private async ValueTask<CallReply?> ServeWithoutGroupAsync(CallRequest request, CancellationToken cancellation) =>
        request.Method switch
        {
            CallMethod.ProbeBackup => Backups is null
                ? Failure(ReplyStatus.Rejected, RejectReason.Malformed, "This node serves its backups over HTTP.")
                : Done(Encoding.UTF8.GetBytes(Backups.RestoredFrom)),
            CallMethod.ListKnownGroups when ManagesGroups && !await HasNamedGroupsAsync(request, cancellation) => Done(
                GroupList.Encode([GroupRegistry.First])
            ) with
            {
                ChangedNothing = true,
            },
            CallMethod.CheckDeleted when request.Caller.Node is not null => Done(
                BitConverter.GetBytes(runtime.IsErased(request.Group))
            ),
            _ => null,
        };

    // A node asks before a membership change. A client's status query must not wait for a new leader to catch up.
    private async Task<bool> HasNamedGroupsAsync(CallRequest request, CancellationToken cancellation) =>
        request.Caller.Node is null
            ? runtime.HostsNamedGroups
            : await runtime.HasNamedGroupsAsync(request.Remaining, cancellation);

    // Named groups are stored on all members, so a client's change of the default group applies to them too.
    private async Task<MembersRequest?> FindClusterChangeAsync(CallRequest request, CancellationToken cancellation) =>
        request.Caller.Node is null
        && request.Group == GroupRegistry.First
        && MembersRequest.TryRead(request.Body.Span) is { AllGroups: false } change
        && (runtime.HostsNamedGroups || (ManagesGroups && await MayHaveNamedGroups(request.Remaining, cancellation)))
            ? change
            : null;

    private static CallReply Changed(MembersChanged changed)
    {
        byte[] notified = new byte[changed.Told.Length * sizeof(ulong)];
        var writer = new WireWriter(notified);
        foreach (NodeId node in changed.Told)
        {
            writer.Write(node.Value);
        }

        return Done(WriteReply.Encode(new WriteResult(changed.Index, notified)));
    }

    private CallReply DescribeMissing(CallRequest request)
    {
        bool isDeleted = runtime.IsDeleted(request.Group);
        if (isDeleted && IsPeerQuery(request))
        {
            return Done(
                new GroupInfo(default, null, default, default, Membership.Empty, []) { IsDeleted = true }.Encode()
            );
        }

        // A client that has selected the group would take NoSuchGroup as proof of a deletion.
        return Failure(
            ReplyStatus.Rejected,
            request.Caller.Group == request.Group && !isDeleted ? RejectReason.NoLeader : RejectReason.NoSuchGroup,
            $"Group {request.Group} does not exist on {runtime.Identity.Node}."
        );
    }

    private async ValueTask<CallReply> WriteAsync(
        GroupActor group,
        CallRequest request,
        INodeGuard? clientGuard,
        CancellationToken cancellation
    )
    {
        if (
            !WriteCall.TryRead(request.Body, out WriteCall call)
            || (call.Form is WriteCall.NameForm or WriteCall.ContractForm && request.Caller.Node is null)
            || (call.Options.WriterContract is not null && request.Caller.Node is null)
        )
        {
            return Malformed("a write");
        }

        // Copy the command, because the connection owns the request body.
        ReadOnlyMemory<byte> sent = call.Command.ToArray();
        ReadOnlyMemory<byte> command = clientGuard?.AdmitWrite(request.Caller, call.Form, sent) ?? sent;
        if (request.Caller.Node is null)
        {
            call = call with { Options = SessionAccess.Admit(call, request.Caller, clientGuard, group.Origin) };
        }

        if (Router is { } router && call.Form == WriteForm.Command && request.Caller.Node is null)
        {
            await router.CheckWriteAsync(group.Id, sent, request.Remaining, cancellation);
        }

        bool isAtEnd = request.Hops >= HopsMax;
        WriteOptions options = call.Options with
        {
            Timeout = request.Remaining,
            IsLocalOnly = call.Options.IsLocalOnly || isAtEnd,
        };
        WriteResult result = await (
            call.Form == WriteForm.Command
                ? leaderRequests.Writes.WriteAsync(group, command, options, request.Caller, request.Hops, cancellation)
                : group.WriteAsync(call.Form, command, options, cancellation, request.Hops)
        );
        if (!result.Answer.IsEmpty && clientGuard is not null)
        {
            result = result with { Answer = clientGuard.Release(request.Caller, result.Answer) };
        }

        if (result.Answer.Length <= ResultBytesMax)
        {
            return Done(WriteReply.Encode(result));
        }

        // The write succeeded and a retry would return the same oversized result. Report that as final, and not as a
        // rejection, which would falsely mean that nothing happened.
        var write = new WriteId(default, options.Session, options.Sequence);
        string text = $"The command was applied at index {result.Index}. {TooLong(result.Answer.Length)}";
        return new CallReply(ReplyStatus.Unknown, new FailureReply(RejectReason.TooLarge, null, write, text).Encode());
    }

    // Clients of release 0.6.0 send their SQL calls as reads, which take the same path from here on.
    private async ValueTask<CallReply> ReadAsync(CallRequest request, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _reads);
        try
        {
            INodeGuard? clientGuard = request.Caller.Node is null ? await FindGuardAsync(request, cancellation) : null;
            if (runtime.Find(request.Group) is not { } group)
            {
                return DescribeMissing(request);
            }

            if (!ReadCall.TryRead(request.Body, out ReadCall call))
            {
                return Malformed("a read");
            }

            QueryResult? routed = null;
            if (call.Query is { } bytes)
            {
                // Copy the query, because the connection owns the request body.
                ReadOnlyMemory<byte> copy = bytes.ToArray();
                ReadOnlyMemory<byte> query = clientGuard?.AdmitQuery(request.Caller, copy) ?? copy;
                call = call with { Query = query };
                routed = Router is { } router
                    ? await router.TryReadAsync(group.Id, query, call.Consistency, request.Remaining, cancellation)
                    : null;
            }

            QueryUse use = routed is null ? group.UseOf(call.Query) : QueryUse.Ordinary;
            QueryResult result = routed
                ?? await (
                    use == QueryUse.Ordinary
                        ? group.ReadAsync(call.Consistency, call.Query, request.Remaining, cancellation, isServed: true)
                        : group.ServeCallAsync(call, use, request, cancellation)
                );
            return result.Answer.Length <= ResultBytesMax
                ? Done(ReadReply.Encode(result)) with
                {
                    ChangedNothing = true,

                    // Concurrent reads share a write, but other transactions may be waiting for this one's next call.
                    SendsAtOnce = use != QueryUse.Ordinary && (use != QueryUse.Reads || Volatile.Read(ref _reads) == 1),
                }
                : Failure(
                    ReplyStatus.Rejected,
                    RejectReason.TooLarge,
                    $"{TooLong(result.Answer.Length)} Request less data per query."
                );
        }
        catch (QueryFailedException failed)
        {
            return new CallReply(ReplyStatus.QueryFailed, Encoding.UTF8.GetBytes(failed.Message));
        }
        catch (GraftException exception) when (ToReply(exception) is { } failure)
        {
            return failure;
        }
        finally
        {
            Interlocked.Decrement(ref _reads);
        }
    }

    private static async Task<CallReply> CheckReadyAsync(GroupActor group)
    {
        if (group.View.Leader is not null)
        {
            return Done(default);
        }

        GroupStatus status = await group.GetGroupStatusAsync();
        return Failure(
            ReplyStatus.NotRead,
            Outage.IsCertain(status) ? RejectReason.NoQuorum : RejectReason.NoLeader,
            StatusExplanation.OfLeaderless(status)
        );
    }

    private static async ValueTask<CallReply> ReportSpaceAsync(GroupActor group, CallRequest request) =>
        request.Caller.Node is not null && SpaceNeed.TryRead(request.Body.Span) is { } need
            ? Done((await group.ReportSpaceAsync(need)).Encode()) with
            {
                ChangedNothing = true,
            }
            : Malformed("a leader's query for disk space");

    private static CallReply CheckSwitch(GroupActor group, CallRequest request) =>
        request.Caller.Node is not null
            ? Done(Encoding.UTF8.GetBytes(group.WhyNotSwitch ?? "")) with
            {
                ChangedNothing = true,
            }
            : Malformed("a node's check before a switch to effects replication");

    // Released clients can't parse a response that has a version.
    private static async ValueTask<CallReply> DescribeAsync(GroupActor group, CallRequest request)
    {
        GroupInfo info = await group.DescribeAsync();
        info = request.Caller.Node is null ? info : info with { ActiveVersion = group.ActiveVersion };
        return Done(info.Encode()) with { ChangedNothing = true };
    }

    private async ValueTask<CallReply> YieldLeadershipAsync(GroupActor group, CallRequest request)
    {
        var reader = new WireReader(request.Body.Span);
        (var term, int priority) = (new Term(reader.ReadUInt64()), (int)reader.ReadUInt32());
        return request.Caller.Node is { } caller && !reader.HasFailed
            ? Done(Encoding.UTF8.GetBytes(await YieldLeadership(group, caller, term, priority) ?? ""))
            : Malformed("a node's claim to leadership");
    }

    private CallReply HandleNotification(CallRequest request)
    {
        if (request.Caller.Node is null || onNotification is null)
        {
            return Malformed("an application notification from a node");
        }

        onNotification(request.Body.ToArray());
        return Done(default);
    }

    private CallReply HandleRemoved(GroupActor group, CallRequest request)
    {
        if (!RemovedCall.TryRead(request.Body.Span, out RemovedCall call))
        {
            return Malformed("a removal notification");
        }

        // Trust only members: a client may change the membership, but a leader then sends the notification. A member
        // that joined without this node's knowledge is not trusted; this node then discovers the removal by querying
        // other members.
        if (request.Caller.Node is not { } caller || !group.View.Membership.Contains(caller))
        {
            return Failure(
                ReplyStatus.Rejected,
                RejectReason.Malformed,
                $"{runtime.Identity.Node} accepts removal notifications only from members of {group.Id}."
            );
        }

        group.OnRemoved(call.Index, call.ShallStop, call.Successors);
        return Done(default);
    }

    private async ValueTask<CallReply> TransferAsync(
        GroupActor group,
        CallRequest request,
        CancellationToken cancellation
    )
    {
        if (!TransferCall.TryRead(request.Body.Span, out TransferCall call))
        {
            return Malformed("a leadership transfer request");
        }

        return Done(
            WriteReply.Encode(
                await leaderRequests.TransferAsync(group, call, request.Remaining, request.Hops, cancellation)
            )
        );
    }

    private static async ValueTask<CallReply> FindSnapshotAsync(GroupActor group, CallRequest request) =>
        request.Caller.Node is not null && SnapshotPlace.TryRead(request.Body.Span, out SnapshotPlace wanted)
            ? Done((await group.FindSnapshotAsync(wanted)).Encode()) with
            {
                ChangedNothing = true,
            }
            : Malformed("a snapshot lookup from a node");

    private static async ValueTask<CallReply> RenewSnapshotAsync(GroupActor group, CallRequest request) =>
        request.Caller.Node is not null && SnapshotPlace.TryRead(request.Body.Span, out SnapshotPlace held)
            ? Done((await group.RenewSnapshotAsync(held.Last.Index)).Encode())
            : Malformed("a node's request for a newer snapshot");

    private async ValueTask<CallReply> ListGroupsAsync(
        GroupActor group,
        CallRequest request,
        CancellationToken cancellation
    ) =>
        request.Caller.Node is not null && group.Id == GroupRegistry.First
            ? Done(GroupList.Encode(await runtime.ListGroupsAsync(group, request.Remaining, cancellation))) with
            {
                ChangedNothing = true,
            }
            : Malformed("a node's request to list groups");

    private async ValueTask<CallReply> ListKnownGroupsAsync(
        GroupActor group,
        CallRequest request,
        CancellationToken cancellation
    )
    {
        if (group.Id != GroupRegistry.First)
        {
            return Malformed("a request to the default group to list groups");
        }

        // A former member can't catch up, so don't make the client wait for its timeout.
        GroupView view = group.View;
        if (view.Removed is not null || !view.Membership.Contains(runtime.Identity.Node))
        {
            return Failure(
                ReplyStatus.NotRead,
                RejectReason.NoLeader,
                $"{runtime.Identity.Node} is not a member of {group.Id}. Send the request to a member."
            );
        }

        // Even a leader may not have applied the creation of a group yet, or may have been deposed without knowing it.
        // A witness can't serve reads.
        if (!view.IsWitness)
        {
            await NodeRuntime.ReadGroupsAsync(group, request.Remaining, cancellation);
        }

        return Done(GroupList.Encode(runtime.ListKnownGroups())) with
        {
            ChangedNothing = true,
        };
    }

    private static async ValueTask<CallReply> OfferSnapshotAsync(GroupActor group, CallRequest request)
    {
        if (request.Caller.Node is not { } caller || !SnapshotPlace.TryRead(request.Body.Span, out SnapshotPlace held))
        {
            return Malformed("a node's request for a snapshot offer");
        }

        return await group.OfferSnapshotAsync(caller, held)
            ? Done(default)
            : Failure(
                ReplyStatus.Rejected,
                RejectReason.Malformed,
                $"The leader of {group.Id} cannot offer snapshot {held.Last} to {caller}."
            );
    }

    private static CallReply Done(ReadOnlyMemory<byte> body) => new(ReplyStatus.Done, body);

    private static string TooLong(int bytes) =>
        $"The state machine's result is {bytes} bytes, but a response can contain at most {ResultBytesMax} bytes.";

    private static CallReply Malformed(string expected) =>
        Failure(
            ReplyStatus.Rejected,
            RejectReason.Malformed,
            $"The request body is not {expected} in a format {StableText.UnknownFormat}."
        );

    private static CallReply Failure(ushort status, RejectReason reason, string text, NodeId? leader = null) =>
        new(status, new FailureReply(reason, leader, default, text).Encode());
}
