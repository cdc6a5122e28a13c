using System.Net;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Graft.Grpc.Tests;

/// <summary>On a node with a secret, the application must decide who may call the gRPC services.</summary>
public sealed class AuthorizationCheckTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graft-grpc-").FullName;

    [Theory]
    [InlineData("open", "MapGraftGrpc()")]
    [InlineData("open members", "MapGraftGrpcMembers()")]
    [InlineData("open route group", "MapGraftGrpc()")]
    [InlineData("authorized", null)]
    [InlineData("authorized route group", null)]
    [InlineData("anonymous", null)]
    [InlineData("fallback policy", null)]
    [InlineData("no secret", null)]
    [Trait("Tier", "All")]
    public async Task The_web_server_starts_only_if_access_is_decided(string how, string? refused)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        string secret = Path.Join(_root, "secret");
        await File.WriteAllTextAsync(secret, "a secret of the test with more than enough letters", cancellation);
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Configuration.AddInMemoryCollection([
            new("Graft:DataDirectory", Path.Join(_root, "data")),
            new("Graft:Found", "true"),
            new("Graft:SecretFile", how == "no secret" ? null : secret),
        ]);
        AuthorizationPolicy users = new AuthorizationPolicyBuilder().RequireAuthenticatedUser().Build();
        builder.Services.AddAuthorization(options => options.FallbackPolicy = how == "fallback policy" ? users : null);
        builder.Services.AddGraft(builder.Configuration.GetSection("Graft")).AddGraftGrpc();
        await using WebApplication web = builder.Build();
        _ = how switch
        {
            "open members" => web.MapGraftGrpcMembers(),
            "open route group" => web.MapGroup("").MapGraftGrpc(),
            "authorized" => web.MapGraftGrpc().RequireAuthorization(),
            "authorized route group" => web.MapGroup("").RequireAuthorization(users).MapGraftGrpc(),
            "anonymous" => web.MapGraftGrpc().AllowAnonymous(),
            _ => web.MapGraftGrpc(),
        };

        Exception? failure = await Record.ExceptionAsync(() => web.StartAsync(cancellation));
        await web.StopAsync(cancellation);

        Assert.Equal(refused is null, failure is null);
        Assert.Contains(refused ?? "", failure?.Message ?? "", StringComparison.Ordinal);
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);
}
