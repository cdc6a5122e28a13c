using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Logs an <see cref="AuditEvent"/> for each administrative call of the native protocol.</summary>
internal sealed class CallAudit(NodeRuntime runtime, IAuditingGuard? guard)
{
    /// <returns>Null if the call isn't audited.</returns>
    internal AuditEvent? Describe(CallRequest request)
    {
        Hello caller = request.Caller;
        string? action = runtime.Events is null
            ? null
            : request.Method switch
            {
                CallMethod.Backup => AuditEvent.Backup,
                CallMethod.ChangeMembers
                    when MembersRequest.TryRead(request.Body.Span) is { } change
                        && (caller.Node is null || IsJoin(request, change)) => AuditEvent.Describe(
                    request.Group,
                    change
                ),

                // The node that received a request from the client logs it.
                _ when caller.Node is not null => null,
                CallMethod.Databases => guard?.DescribeDatabaseCall(request.Body.Span),
                CallMethod.Transfer when TransferCall.TryRead(request.Body.Span, out TransferCall transfer) =>
                    AuditEvent.DescribeTransfer(request.Group, transfer.Target),
                CallMethod.Write when WriteCall.TryRead(request.Body, out WriteCall write) => write.Form switch
                {
                    WriteForm.Command when guard?.DescribeForAudit(write.Command) is { } command =>
                        runtime.Registry.Find(request.Group) is { } named
                            ? $"{command} in database {named.Name}"
                            : command,
                    WriteForm.Announce => $"change a member's address in {request.Group}",
                    WriteForm.CreateGroup => "create a group",
                    WriteForm.DeleteGroup => "delete a group",
                    WriteForm.SkipEntry => $"skip a log entry of {request.Group}",
                    _ => null,
                },
                _ => null,
            };
        return action is null
            ? null
            : new AuditEvent(
                AuditEvent.UserOf(caller.ProvedBy is null ? null : caller.Login, guard?.AccountOf(caller)),
                caller.RemoteName,
                action
            );
    }

    internal async ValueTask<CallReply> RecordAsync(AuditEvent audit, CallRequest request, ValueTask<CallReply> serving)
    {
        string? outcome = AuditEvent.Unknown;
        try
        {
            CallReply reply = await serving;
            outcome = OutcomeOf(request, reply);
            return reply;
        }
        finally
        {
            if (outcome is not null)
            {
                audit.Write(runtime.Events, outcome);
            }
        }
    }

    private static bool IsJoin(CallRequest request, MembersRequest change) =>
        request.Group == GroupRegistry.First
        && change.Change.Edits.Any(edit =>
            edit.Node == request.Caller.Node
            && edit.Verb is MembershipVerb.Add or MembershipVerb.AddLearner or MembershipVerb.AddWitness
        );

    // Returns null for a chunk in the middle of a backup, and for a join that the node will retry.
    private string? OutcomeOf(CallRequest request, CallReply reply) =>
        (reply.Status, request.Method) switch
        {
            (ReplyStatus.Unknown, _) => AuditEvent.Unknown,
            (not ReplyStatus.Done, _) => request.Caller.Node is null ? AuditEvent.Rejected : null,
            (_, CallMethod.Backup) when request.Body.IsEmpty => reply.Body.IsEmpty ? AuditEvent.Succeeded : null,
            (_, CallMethod.Backup) => reply.Body.IsEmpty ? null : AuditEvent.Started,
            (_, CallMethod.Transfer)
                when TransferReply.TryRead(ResultOf(reply).Span, out TransferResult transfer)
                    && transfer.Outcome != TransferOutcome.Succeeded => AuditEvent.Rejected,
            (_, CallMethod.Write) when guard?.IsRejection(ResultOf(reply)) == true => AuditEvent.Rejected,
            (_, CallMethod.Databases) when ResultOf(reply).Span is [0] => AuditEvent.Rejected,
            _ => AuditEvent.Succeeded,
        };

    private static ReadOnlyMemory<byte> ResultOf(CallReply reply) =>
        WriteReply.TryRead(reply.Body, out WriteResult result) ? result.Answer : default;
}
