using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Google.Rpc;
using Graft.Consensus;
using Graft.Tests.Support;
using Grpc.Core;

namespace Graft.Grpc.Tests;

/// <summary>Tests the API as seen by a client in another language, generated from <c>graft.proto</c> alone.</summary>
public sealed class GroupServiceTests(GroupServiceTests.OneNode running) : IClassFixture<GroupServiceTests.OneNode>
{
    private GrpcNode Node => running.Node;

    private static CancellationToken Bound => TestContext.Current.CancellationToken;

    private static CallOptions Options => new(cancellationToken: Bound);

    [Fact]
    public async Task A_retried_request_is_applied_once_and_gets_the_same_response()
    {
        V1.WriteRequest request = await NumberAsync("once");

        V1.WriteResponse first = await Node.Group.WriteAsync(request, cancellationToken: Bound);
        V1.WriteResponse second = await Node.Group.WriteAsync(request, cancellationToken: Bound);

        Assert.Equal(first, second);
        Assert.Single(Node.Machine.Applied, "once");
    }

    [Fact]
    public async Task A_write_without_a_session_is_rejected_unless_marked_idempotent()
    {
        var request = new V1.WriteRequest { Command = ByteString.CopyFromUtf8("twice") };

        (StatusCode code, ErrorInfo info) = await RefusalOfAsync(Node.Group.WriteAsync(request, Options));
        request.Idempotent = true;
        await Node.Group.WriteAsync(request, cancellationToken: Bound);

        Assert.Equal((StatusCode.InvalidArgument, "MALFORMED"), (code, info.Reason));
        Assert.Single(Node.Machine.Applied, "twice");
    }

    [Fact]
    public async Task Resolve_returns_the_outcome_and_fences_an_unapplied_write()
    {
        V1.WriteRequest done = await NumberAsync("done");
        V1.WriteRequest never = done.Clone();
        (never.Command, never.Number) = (ByteString.CopyFromUtf8("never"), 2);
        V1.WriteResponse written = await Node.Group.WriteAsync(done, cancellationToken: Bound);

        V1.ResolveResponse ofDone = await ResolveAsync(done);
        V1.ResolveResponse ofNever = await ResolveAsync(never);
        (StatusCode late, ErrorInfo why) = await RefusalOfAsync(Node.Group.WriteAsync(never, Options));

        Assert.Equal((true, written.Index, written.Answer), (ofDone.Done, ofDone.Index, ofDone.Answer));
        Assert.False(ofNever.Done);
        Assert.Equal((StatusCode.FailedPrecondition, "FENCED"), (late, why.Reason));
        Assert.DoesNotContain("never", Node.Machine.Applied);
    }

    [Fact]
    public async Task An_unknown_session_is_distinguishable_from_retryable_errors()
    {
        var request = new V1.WriteRequest
        {
            Command = ByteString.CopyFromUtf8("late"),
            Session = 999_999,
            Number = 1,
        };

        (StatusCode code, ErrorInfo info) = await RefusalOfAsync(Node.Group.WriteAsync(request, Options));

        Assert.Equal((StatusCode.FailedPrecondition, "SESSION_EXPIRED"), (code, info.Reason));
        Assert.Equal("graft", info.Domain);
    }

    [Fact]
    public async Task Reads_at_each_consistency_level_see_the_callers_write()
    {
        V1.WriteResponse written = await Node.Group.WriteAsync(await NumberAsync("seen"), cancellationToken: Bound);
        V1.ReadRequest[] reads =
        [
            new(),
            new() { Consistency = V1.Consistency.Linearizable },
            new() { Consistency = V1.Consistency.Lease },
            new() { Consistency = V1.Consistency.Bounded, MaxAge = Duration.FromTimeSpan(TimeSpan.Zero) },
            new() { Consistency = V1.Consistency.AtLeast, AtLeast = written.Index },
        ];

        foreach (V1.ReadRequest read in reads)
        {
            V1.ReadResponse response = await Node.Group.ReadAsync(read, cancellationToken: Bound);

            Assert.Contains("seen", response.Answer.ToStringUtf8(), StringComparison.Ordinal);
            Assert.True(response.Index >= written.Index);
            Assert.NotEqual(V1.Consistency.Unspecified, response.Consistency);
        }
    }

    [Fact]
    public async Task A_group_that_the_program_does_not_serve_is_not_found()
    {
        var request = new V1.ReadRequest { Group = 2 };

        (StatusCode code, ErrorInfo info) = await RefusalOfAsync(Node.Group.ReadAsync(request, Options));

        Assert.Equal((StatusCode.NotFound, "NO_SUCH_GROUP"), (code, info.Reason));
    }

    [Fact]
    public async Task Status_and_members_use_the_readable_node_id()
    {
        V1.GetStatusResponse status = await Node.Group.GetStatusAsync(new(), cancellationToken: Bound);
        V1.ListResponse members = await Node.Members.ListAsync(new(), cancellationToken: Bound);

        Assert.Equal((true, Node.Node.Id.ToString()), (status.Ready, status.Leader));
        V1.Member member = Assert.Single(members.Members);
        Assert.Equal((status.Node, V1.Role.Voter), (member.Node, member.Role));
        Assert.Equal(Node.Node.Address.ToString(), member.Address);
    }

    [Fact]
    public async Task Removing_the_last_voter_is_rejected_with_a_reason()
    {
        var edit = new V1.Edit { Verb = V1.Verb.Remove, Node = $"{Node.Node.Id}" };
        var change = new V1.ChangeRequest { Edits = { edit } };

        (StatusCode code, ErrorInfo info) = await RefusalOfAsync(Node.Members.ChangeAsync(change, Options));

        Assert.Equal((StatusCode.FailedPrecondition, "MEMBERS_REFUSED"), (code, info.Reason));
        Assert.Equal(nameof(MembershipRefusal.NoVoterLeft), info.Metadata["refusal"]);
    }

    [Fact]
    public async Task A_watcher_is_notified_at_once_and_after_entries_are_applied()
    {
        using AsyncServerStreamingCall<V1.WatchResponse> watch = Node.Group.Watch(new(), cancellationToken: Bound);
        Assert.True(await watch.ResponseStream.MoveNext(Bound));
        V1.WatchResponse first = watch.ResponseStream.Current;

        V1.WriteResponse written = await Node.Group.WriteAsync(await NumberAsync("watched"), cancellationToken: Bound);
        ulong applied = first.Applied;
        while (applied < written.Index && await watch.ResponseStream.MoveNext(Bound))
        {
            applied = watch.ResponseStream.Current.Applied;
        }

        Assert.Equal(Node.Node.Id.ToString(), first.Leader);
        Assert.Single(first.Members);
        Assert.True(applied >= written.Index);
    }

    [Fact]
    public async Task A_watcher_of_a_busy_group_waits_for_the_next_poll()
    {
        var time = new VirtualTime();
        GraftGroup group = Node.Node.Group();
        using var watch = new GroupWatch(Node.Node, group, time);
        await watch.NextAsync(Bound);

        await group.WriteAsync("busy"u8.ToArray(), cancellation: Bound);
        Task<V1.WatchResponse> next = watch.NextAsync(Bound).AsTask();
        WriteResult last = await group.WriteAsync("busier"u8.ToArray(), cancellation: Bound);
        time.MoveToNext().ForEach(static goOff => goOff());
        V1.WatchResponse response = await next;

        Assert.True(response.Applied >= last.Index.Value);
    }

    private static async Task<(StatusCode Code, ErrorInfo Info)> RefusalOfAsync<T>(AsyncUnaryCall<T> call)
    {
        RpcException refused = await Assert.ThrowsAsync<RpcException>(async () => await call);
        return (refused.StatusCode, refused.GetRpcStatus()!.GetDetail<ErrorInfo>()!);
    }

    private async Task<V1.WriteRequest> NumberAsync(string command)
    {
        V1.OpenSessionResponse opened = await Node.Group.OpenSessionAsync(new(), cancellationToken: Bound);
        return new V1.WriteRequest
        {
            Command = ByteString.CopyFromUtf8(command),
            Session = opened.Session,
            Number = 1,
        };
    }

    private async Task<V1.ResolveResponse> ResolveAsync(V1.WriteRequest write) =>
        await Node.Group.ResolveAsync(
            new V1.ResolveRequest { Session = write.Session, Number = write.Number },
            cancellationToken: Bound
        );

    /// <summary>One node for all tests of the class.</summary>
    public sealed class OneNode : IAsyncLifetime
    {
        internal GrpcNode Node { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Node = await GrpcNode.StartAsync();

        public ValueTask DisposeAsync() => Node.DisposeAsync();
    }
}
