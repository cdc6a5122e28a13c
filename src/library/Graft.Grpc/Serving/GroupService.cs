using System.Security.Claims;
using Google.Protobuf;
using Graft.Consensus;
using Grpc.Core;
using Microsoft.Extensions.Hosting;

namespace Graft.Grpc;

/// <summary>Implements <c>graft.v1.Group</c>.</summary>
internal sealed class GroupService(NodeAccess nodes, TimeProvider time, IHostApplicationLifetime lifetime)
    : V1.Group.GroupBase
{
    public override async Task<V1.OpenSessionResponse> OpenSession(
        V1.OpenSessionRequest request,
        ServerCallContext context
    )
    {
        TimeSpan lifetimeOfSession = request.Lifetime?.ToTimeSpan() ?? GroupMessages.DefaultSessionLifetime;
        if (lifetimeOfSession <= TimeSpan.Zero)
        {
            throw Malformed($"Session lifetime must be positive, but was {lifetimeOfSession}.");
        }

        GraftGroup group = await nodes.GroupAsync(request.Group, context.CancellationToken);
        ulong session = await group.Sessions.OpenForAsync(AccountOf(context), lifetimeOfSession);
        return new V1.OpenSessionResponse { Session = session };
    }

    public override async Task<V1.WriteResponse> Write(V1.WriteRequest request, ServerCallContext context)
    {
        WriteOptions options = Read(request) with { Timeout = CallTime.Left(context, time) };
        GraftGroup group = await nodes.GroupAsync(request.Group, context.CancellationToken);
        group.Sessions.Demand(options.Session, AccountOf(context));

        // No copy is needed, because the request's bytes are never modified.
        WriteResult result = await group.WriteOwnedAsync(request.Command.Memory, options, context.CancellationToken);
        return new V1.WriteResponse { Index = result.Index.Value, Answer = ByteString.CopyFrom(result.Answer.Span) };
    }

    public override async Task<V1.ResolveResponse> Resolve(V1.ResolveRequest request, ServerCallContext context)
    {
        GroupMessages.Validate(request);
        GraftGroup group = await nodes.GroupAsync(request.Group, context.CancellationToken);
        var write = new WriteId(default, request.Session, request.Number);
        if (!group.Sessions.Origin.MayResolve(write.Session, AccountOf(context)))
        {
            const string Message = "The outcome is unknown: the session belongs to another account, group or cluster.";
            throw new UnknownOutcomeException(Message, write) { IsForgotten = true };
        }

        try
        {
            WriteResult result = await group.ResolveAsync(write, CallTime.Left(context, time));
            return new V1.ResolveResponse
            {
                Done = true,
                Index = result.Index.Value,
                Answer = ByteString.CopyFrom(result.Answer.Span),
            };
        }
        catch (RejectedException fenced) when (fenced.Reason == RejectReason.Fenced)
        {
            return new V1.ResolveResponse();
        }
    }

    public override async Task<V1.ReadResponse> Read(V1.ReadRequest request, ServerCallContext context)
    {
        ReadConsistency consistency = Read(request);
        GraftGroup group = await nodes.GroupAsync(request.Group, context.CancellationToken);
        QueryResult result = await group.QueryAsync(
            request.Query.Memory,
            consistency,
            CallTime.Left(context, time),
            context.CancellationToken
        );
        return new V1.ReadResponse
        {
            Answer = ByteString.CopyFrom(result.Answer.Span),
            Index = result.Applied.Value,
            Consistency = (V1.Consistency)((int)result.Level + 1),
        };
    }

    public override async Task<V1.GetStatusResponse> GetStatus(V1.GetStatusRequest request, ServerCallContext context)
    {
        GraftGroup group = await nodes.GroupAsync(request.Group, context.CancellationToken);
        GraftNode node = await nodes.NodeAsync(context.CancellationToken);
        GroupStatus status = await group.StatusAsync().WaitAsync(context.CancellationToken);
        return GroupMessages.StatusOf(node, status);
    }

    public override async Task Watch(
        V1.WatchRequest request,
        IServerStreamWriter<V1.WatchResponse> responseStream,
        ServerCallContext context
    )
    {
        GraftGroup group = await nodes.GroupAsync(request.Group, context.CancellationToken);
        using var watch = new GroupWatch(await nodes.NodeAsync(context.CancellationToken), group, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(
            context.CancellationToken,
            lifetime.ApplicationStopping
        );
        try
        {
            while (true)
            {
                await responseStream.WriteAsync(await watch.NextAsync(ended.Token), ended.Token);
            }
        }
        catch (OperationCanceledException) when (!context.CancellationToken.IsCancellationRequested)
        {
            throw new RejectedException(
                RejectReason.Stopping,
                "This node is shutting down. Reconnect to another node."
            );
        }
    }

    private static string? AccountOf(ServerCallContext context) =>
        context.GetHttpContext().User is { Identity: { IsAuthenticated: true } identity } user
            ? user.FindFirst(ClaimTypes.NameIdentifier)?.Value ?? identity.Name
            : null;

    private static WriteOptions Read(V1.WriteRequest request)
    {
        GroupMessages.Validate(request);
        if (request.AnsweredBelow > request.Number)
        {
            throw Malformed(
                $"answered_below ({request.AnsweredBelow}) must not be greater than the write's number "
                    + $"({request.Number})."
            );
        }

        return new WriteOptions
        {
            Session = request.Session,
            Sequence = request.Number,
            AnsweredBelow = request.AnsweredBelow,
        };
    }

    private static ReadConsistency Read(V1.ReadRequest request)
    {
        TimeSpan age = request.MaxAge?.ToTimeSpan() ?? TimeSpan.Zero;
        if (age < TimeSpan.Zero || (request.MaxAge is not null && request.Consistency != V1.Consistency.Bounded))
        {
            throw Malformed("max_age requires consistency BOUNDED and must not be negative.");
        }

        if (request.AtLeast != 0 && request.Consistency != V1.Consistency.AtLeast)
        {
            throw Malformed("at_least requires consistency AT_LEAST.");
        }

        return request.Consistency switch
        {
            V1.Consistency.Unspecified or V1.Consistency.Linearizable => ReadConsistency.Linearizable,
            V1.Consistency.Lease => ReadConsistency.Lease,
            V1.Consistency.Bounded => ReadConsistency.Bounded(age),
            V1.Consistency.AtLeast => ReadConsistency.AtLeast(new LogIndex(request.AtLeast)),
            V1.Consistency.Local => ReadConsistency.Local,
            _ => throw Malformed($"This node doesn't support consistency level {(int)request.Consistency}."),
        };
    }

    private static RejectedException Malformed(string text) => new(RejectReason.Malformed, text);
}
