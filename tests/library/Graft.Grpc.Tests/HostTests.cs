using System.Net.Http.Headers;
using System.Security.Claims;
using System.Text.Encodings.Web;
using Google.Protobuf;
using Graft.Testing;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Reflection.V1Alpha;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using static Grpc.Health.V1.HealthCheckResponse.Types;

namespace Graft.Grpc.Tests;

/// <summary>The services behave like any other endpoints on the application's own web server.</summary>
public sealed class HostTests
{
    private static CancellationToken Bound => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "All")]
    public async Task Unauthenticated_calls_are_rejected_except_for_health_probes()
    {
        await using GrpcNode node = await GrpcNode.StartAsync(
            build: static services =>
                services
                    .AddAuthorization()
                    .AddAuthentication("test")
                    .AddScheme<AuthenticationSchemeOptions, OneToken>("test", null),
            map: static web => web.MapGraftGrpc().RequireAuthorization()
        );
        var login = new Metadata { { "authorization", "Bearer right" } };

        StatusCode read = await CodeOfAsync(node.Group.ReadAsync(new(), cancellationToken: Bound));
        StatusCode opened = await CodeOfAsync(node.Group.OpenSessionAsync(new(), cancellationToken: Bound));
        StatusCode listed = await CodeOfAsync(ListServicesAsync(node, headers: null));

        Assert.All([read, opened, listed], static code => Assert.Equal(StatusCode.Unauthenticated, code));
        Assert.Equal(ServingStatus.Serving, await CheckAsync(node, ""));
        await node.Group.ReadAsync(new(), login, cancellationToken: Bound);
        Assert.Contains("graft.v1.Group", await ListServicesAsync(node, login));
        using var client = new GraftGrpcClient(
            new GraftGrpcClientOptions
            {
                Addresses = { node.Address },
                ConfigureChannel = static channel => channel.HttpHandler = new WithToken(new SocketsHttpHandler()),
            }
        );
        await client.WriteAsync("word"u8.ToArray(), cancellation: Bound);
        using var stranger = new GraftGrpcClient(new GraftGrpcClientOptions { Addresses = { node.Address } });
        RejectedException refused = await Assert.ThrowsAsync<RejectedException>(async () =>
            await stranger.WriteAsync("word"u8.ToArray(), cancellation: Bound)
        );
        Assert.Equal(RejectReason.Unauthorized, refused.Reason);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Another_user_can_neither_cancel_a_write_nor_read_its_result()
    {
        await using GrpcNode node = await GrpcNode.StartAsync(build: static services =>
            services.AddAuthentication("test").AddScheme<AuthenticationSchemeOptions, OneToken>("test", null)
        );
        var owner = new CallOptions(new Metadata { { "authorization", "Bearer right" } }, cancellationToken: Bound);
        ulong session = (await node.Group.OpenSessionAsync(new(), owner)).Session;
        var lookup = new V1.ResolveRequest { Session = session, Number = 1 };

        await Assert.ThrowsAsync<RpcException>(ResolveAsStrangerAsync);
        await node.Group.WriteAsync(
            new()
            {
                Command = ByteString.CopyFromUtf8("word"),
                Session = session,
                Number = 1,
            },
            owner
        );

        await Assert.ThrowsAsync<RpcException>(ResolveAsStrangerAsync);
        Assert.True((await node.Group.ResolveAsync(lookup, owner)).Done);

        async Task ResolveAsStrangerAsync() => await node.Group.ResolveAsync(lookup, cancellationToken: Bound);
    }

    [Fact]
    public async Task The_members_service_is_available_only_if_mapped()
    {
        await using GrpcNode node = await GrpcNode.StartAsync(map: static web => web.MapGraftGrpc());

        StatusCode code = await CodeOfAsync(node.Members.ListAsync(new(), cancellationToken: Bound));

        Assert.Equal(StatusCode.Unimplemented, code);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Health_reports_readiness_and_leadership_under_separate_service_names()
    {
        await using GrpcNode first = await GrpcNode.StartAsync();
        await using GrpcNode second = await GrpcNode.StartAsync(first);
        await Poll.UntilAsync(() => second.Node.Group().Members.IncomingVoters.Length >= 2);

        using AsyncServerStreamingCall<HealthCheckResponse> watch = new Health.HealthClient(second.Channel).Watch(
            new HealthCheckRequest { Service = "graft.leader" },
            cancellationToken: Bound
        );
        Assert.True(await watch.ResponseStream.MoveNext(Bound));
        ServingStatus before = watch.ResponseStream.Current.Status;
        ServingStatus ready = await CheckAsync(second, "graft.v1.Group");
        await first.Members.TransferLeadershipAsync(new() { Node = $"{second.Node.Id}" }, cancellationToken: Bound);
        Assert.True(await watch.ResponseStream.MoveNext(Bound));

        Assert.Equal((ServingStatus.NotServing, ServingStatus.Serving), (before, ready));
        Assert.Equal(ServingStatus.Serving, watch.ResponseStream.Current.Status);
        Assert.Equal(StatusCode.NotFound, await CodeOfAsync(CheckAsync(first, "unknown")));
    }

    [Fact]
    public async Task Health_checking_of_the_program_takes_precedence()
    {
        await using GrpcNode node = await GrpcNode.StartAsync(map: static web =>
        {
            web.MapGraftGrpc();
            web.MapGrpcService<OwnHealth>();
        });

        Assert.Equal(ServingStatus.Unknown, await CheckAsync(node, "own"));
    }

    [Fact]
    public async Task A_service_of_the_program_gives_the_same_status_with_the_interceptor()
    {
        await using GrpcNode node = await GrpcNode.StartAsync(
            build: static services => services.AddGrpc(static grpc => grpc.Interceptors.Add<GraftFailureInterceptor>()),
            map: static web => web.MapGrpcService<OwnHealth>()
        );

        StatusCode code = await CodeOfAsync(CheckAsync(node, "refused"));

        Assert.Equal(StatusCode.ResourceExhausted, code);
    }

    private static Task<StatusCode> CodeOfAsync<T>(AsyncUnaryCall<T> call) => CodeOfAsync(call.ResponseAsync);

    private static async Task<StatusCode> CodeOfAsync(Task call) =>
        (await Assert.ThrowsAsync<RpcException>(() => call)).StatusCode;

    private static async Task<ServingStatus> CheckAsync(GrpcNode node, string service) =>
        (
            await new Health.HealthClient(node.Channel).CheckAsync(
                new HealthCheckRequest { Service = service },
                cancellationToken: Bound
            )
        ).Status;

    private static async Task<string[]> ListServicesAsync(GrpcNode node, Metadata? headers)
    {
        using AsyncDuplexStreamingCall<ServerReflectionRequest, ServerReflectionResponse> call =
            new ServerReflection.ServerReflectionClient(node.Channel).ServerReflectionInfo(
                headers,
                cancellationToken: Bound
            );
        if (headers is not null)
        {
            await call.RequestStream.WriteAsync(new ServerReflectionRequest { ListServices = "" }, Bound);
        }

        await call.ResponseStream.MoveNext(Bound);
        return [.. call.ResponseStream.Current.ListServicesResponse.Service.Select(static service => service.Name)];
    }

    private sealed class OwnHealth : Health.HealthBase
    {
        public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context) =>
            request.Service == "refused"
                ? throw new RejectedException(RejectReason.DiskFull, "The disk is full.")
                : Task.FromResult(new HealthCheckResponse { Status = ServingStatus.Unknown });
    }

    private sealed class OneToken(
        IOptionsMonitor<AuthenticationSchemeOptions> options,
        ILoggerFactory logger,
        UrlEncoder encoder
    ) : AuthenticationHandler<AuthenticationSchemeOptions>(options, logger, encoder)
    {
        protected override Task<AuthenticateResult> HandleAuthenticateAsync() =>
            Task.FromResult(
                Request.Headers.Authorization == "Bearer right"
                    ? AuthenticateResult.Success(
                        new AuthenticationTicket(
                            new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.Name, "ada")], "test")),
                            "test"
                        )
                    )
                    : AuthenticateResult.NoResult()
            );
    }

    private sealed class WithToken(HttpMessageHandler next) : DelegatingHandler(next)
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", "right");
            return base.SendAsync(request, cancellationToken);
        }
    }
}
