using System.Net.Http.Headers;
using System.Text;
using Graft.Grpc;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Tests gRPC calls on the server's shared port, using the <c>Graft.Grpc</c> client without TLS.</summary>
public sealed class RpcTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private static CancellationToken Bound => TestContext.Current.CancellationToken;

    private Uri Address => new($"http://{cluster.First.Server.Address}");

    [Fact]
    public async Task Statements_are_written_and_read_as_over_http()
    {
        await cluster.SetAsync("writer", "read", "write");
        using GraftGrpcClient client = ClientOf("writer");

        await client.WriteAsync("""["CREATE TABLE word(text)"]"""u8.ToArray(), cancellation: Bound);
        WriteResult written = await client.WriteAsync(
            """[["INSERT INTO word VALUES (?)", "raft"]]"""u8.ToArray(),
            cancellation: Bound
        );
        QueryResult read = await client.QueryAsync(
            """["SELECT text FROM word"]"""u8.ToArray(),
            ReadConsistency.AtLeast(written.Index),
            cancellation: Bound
        );

        Assert.Equal(
            """{"results":[{"last_insert_id":1,"rows_affected":1}]}""",
            Encoding.UTF8.GetString(written.Answer.Span).Trim()
        );
        Assert.Contains("""[["raft"]]""", Encoding.UTF8.GetString(read.Answer.Span), StringComparison.Ordinal);
        Assert.True(read.Applied >= written.Index);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Resolve_returns_the_response_of_the_write_only_to_a_user_who_may_see_it()
    {
        await cluster.SetAsync("writer", "read", "write");
        await cluster.SetAsync("other", "write");
        using GraftGrpcClient writer = ClientOf("writer");
        using GraftGrpcClient other = ClientOf("other");
        var write = new WriteId(
            default,
            await cluster.First.Server.Node.Group().OpenSessionAsync(TimeSpan.FromHours(1)),
            1
        );
        string original = await cluster.First.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            """["DELETE FROM missing"]""",
            headers: [SecuredServer.Basic("writer"), ("Idempotency-Key", $"{write.Session}/1")]
        );

        WriteResult resolved = await writer.ResolveAsync(write, cancellation: Bound);

        Assert.Equal(original, $"200 {Encoding.UTF8.GetString(resolved.Answer.Span)}");
        await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
            await other.ResolveAsync(write, cancellation: Bound)
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Permissions_are_the_same_as_for_other_protocols()
    {
        await cluster.SetAsync("reader", "read");
        using var stranger = new GraftGrpcClient(new GraftGrpcClientOptions { Addresses = { Address } });
        using GraftGrpcClient reader = ClientOf("reader");
        byte[] query = """["SELECT 1"]"""u8.ToArray();

        RejectedException unknown = await Assert.ThrowsAsync<RejectedException>(async () =>
            await stranger.QueryAsync(query, cancellation: Bound)
        );
        RejectedException forbidden = await Assert.ThrowsAsync<RejectedException>(async () =>
            await reader.WriteAsync("""["CREATE TABLE no(a)"]"""u8.ToArray(), cancellation: Bound)
        );
        await reader.QueryAsync(query, cancellation: Bound);

        Assert.Equal((RejectReason.Unauthorized, RejectReason.Unauthorized), (unknown.Reason, forbidden.Reason));
    }

    [Fact]
    public async Task Only_health_checks_are_allowed_without_authentication()
    {
        using var channel = GrpcChannel.ForAddress(Address);
        var health = new Health.HealthClient(channel);

        HealthCheckResponse response = await health.CheckAsync(new HealthCheckRequest(), cancellationToken: Bound);

        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, response.Status);
        using AsyncServerStreamingCall<HealthCheckResponse> watch = health.Watch(
            new HealthCheckRequest(),
            cancellationToken: Bound
        );
        RpcException refused = await Assert.ThrowsAsync<RpcException>(() => watch.ResponseStream.MoveNext(Bound));
        Assert.Equal(StatusCode.Unauthenticated, refused.StatusCode);
    }

    /// <summary>A load balancer that probes an unknown service must not mistake this node for that service.</summary>
    [Fact]
    public async Task Health_is_reported_per_service_name()
    {
        using var channel = GrpcChannel.ForAddress(Address);
        var health = new Health.HealthClient(channel);

        bool leads = cluster.First.Server.Node.Group().IsLeader;
        Assert.Equal("Serving", await AskAsync("graft.v1.Group"));
        Assert.Equal(leads ? "Serving" : "NotServing", await AskAsync("graft.leader"));
        Assert.Equal("NotFound", await AskAsync("other.Service"));

        async Task<string> AskAsync(string service)
        {
            try
            {
                return (
                    await health.CheckAsync(new HealthCheckRequest { Service = service }, cancellationToken: Bound)
                ).Status.ToString();
            }
            catch (RpcException refused)
            {
                return refused.StatusCode.ToString();
            }
        }
    }

    [Fact]
    public async Task A_malformed_request_is_rejected_with_a_message()
    {
        await cluster.SetAsync("writer", "read", "write");
        using GraftGrpcClient client = ClientOf("writer");

        RejectedException refused = await Assert.ThrowsAsync<RejectedException>(async () =>
            await client.WriteAsync("no JSON"u8.ToArray(), cancellation: Bound)
        );

        Assert.Equal(RejectReason.Malformed, refused.Reason);
        Assert.NotEmpty(refused.Message);
    }

    [Fact]
    public async Task A_bounded_read_that_would_be_stale_returns_Unavailable()
    {
        await using TestServer server = await TestServer.StartAsync();
        server.Database.Next = new ReadFailedException(RejectReason.NoLeader, "nobody leads");
        byte[] statements = """["SELECT x"]"""u8.ToArray();

        // Consistency BOUNDED, with a max_age of one second.
        byte[] message = [0x0A, (byte)statements.Length, .. statements, 0x10, 3, 0x1A, 2, 0x08, 1];
        using var request = new HttpRequestMessage(
            HttpMethod.Post,
            new Uri($"http://{server.Server.Address}/graft.v1.Group/Read")
        )
        {
            Version = new Version(2, 0),
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent([0, 0, 0, 0, (byte)message.Length, .. message]),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        using var caller = new HttpClient();
        using HttpResponseMessage response = await caller.SendAsync(request, Bound);
        await response.Content.ReadAsByteArrayAsync(Bound);

        Assert.Equal($"{(int)StatusCode.Unavailable}", response.TrailingHeaders.GetValues("grpc-status").Single());
        Assert.Equal("nobody%20leads", response.TrailingHeaders.GetValues("grpc-message").Single());
    }

    [Theory]
    [InlineData("50000000n", 45)]
    [InlineData("50000u", 45)]
    [InlineData("50m", 45)]
    [InlineData("2S", 1_800)]
    [InlineData("1M", 54_000)]
    [InlineData("99999999H", 77_760_000)]
    [InlineData("5x", 0)]
    public void A_call_times_out_shortly_before_its_deadline_in_every_unit(string header, int milliseconds)
    {
        var context = new DefaultHttpContext();
        context.Request.Headers["grpc-timeout"] = header;

        Assert.Equal(TimeSpan.FromMilliseconds(milliseconds), RpcCall.TimeoutOf(context.Request));
    }

    [Fact]
    public void Failures_of_http_handlers_have_a_status_code_and_error_details()
    {
        (Exception Failure, StatusCode Code, string Reason)[] cases =
        [
            (new RequestRefusedException(413, "text"), StatusCode.InvalidArgument, "TOO_LARGE"),
            (new RequestRefusedException(409, "text"), StatusCode.FailedPrecondition, "CONFLICT"),
            (new RequestRefusedException(429, "text"), StatusCode.Unavailable, "OVERLOADED"),
            (new OperationCanceledException("text"), StatusCode.Internal, "INTERNAL"),
            (new UnknownOutcomeException("text", default), StatusCode.DeadlineExceeded, "OUTCOME_UNKNOWN"),
        ];

        Assert.All(cases, expected =>
        {
            RpcException status = RpcStatuses.Of(expected.Failure);
            Google.Rpc.ErrorInfo info = status.GetRpcStatus()!.GetDetail<Google.Rpc.ErrorInfo>();
            Assert.Equal(
                (expected.Code, "text", expected.Reason, "graft"),
                (status.StatusCode, status.Status.Detail, info.Reason, info.Domain)
            );
            Assert.Equal(
                expected.Code is StatusCode.Internal or StatusCode.DeadlineExceeded,
                info.Metadata.ContainsKey("outcome")
            );
        });
    }

    [Theory]
    [InlineData(true, "answer-lost")]
    [InlineData(false, "forgotten")]
    public void A_lost_or_forgotten_result_has_the_released_status_code(bool isLost, string outcome)
    {
        RpcException status = RpcStatuses.Of(
            new UnknownOutcomeException("text", default) { IsAnswerLost = isLost, IsForgotten = !isLost }
        );

        Assert.Equal(StatusCode.DeadlineExceeded, status.StatusCode);
        Assert.Equal(outcome, status.GetRpcStatus()!.GetDetail<Google.Rpc.ErrorInfo>().Metadata["outcome"]);
    }

    private GraftGrpcClient ClientOf(string user)
    {
        string login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{SecuredServer.Password}"));
        return new GraftGrpcClient(
            new GraftGrpcClientOptions
            {
                Addresses = { Address },
                ConfigureChannel = channel =>
                    channel.HttpHandler = new WithLogin(new AuthenticationHeaderValue("Basic", login)),
            }
        );
    }

    private sealed class WithLogin(AuthenticationHeaderValue login) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            request.Headers.Authorization = login;
            return base.SendAsync(request, cancellationToken);
        }
    }
}
