using System.Text.Json;
using Graft.AspNetCore;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.Network.Tests.Sockets;
using Graft.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Graft.Server.Tests;

/// <summary>Tests how an application with an embedded node responds to external clients and to browsers.</summary>
[Trait("Tier", "All")]
public sealed class EmbeddedNodeTests : IDisposable
{
    private const string Secret = "a secret of the test with more than enough letters";

    private readonly string _root = Directory.CreateTempSubdirectory("graft-embedded-").FullName;

    [Fact]
    public async Task External_clients_need_both_the_secret_and_TLS()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        using var certificates = new Certificates();
        TlsOptions tls = certificates.For("localhost");
        string secret = Path.Join(_root, "secret");
        await File.WriteAllTextAsync(secret, Secret, cancellation);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Configuration.AddInMemoryCollection([
            new("Graft:DataDirectory", Path.Join(_root, "data")),
            new("Graft:Found", "true"),
            new("Graft:SecretFile", secret),
        ]);
        builder
            .Services.AddGraft<Counter, Add, long>(builder.Configuration.GetSection("Graft"))
            .Configure<GraftOptions>(graft => graft.Tls = tls);
        using IHost host = builder.Build();
        await host.StartAsync(cancellation);
        GraftNode node = await host.Services.GetRequiredService<HostedNode>().StartedAsync(cancellation);
        var asked = new ClientOptions { Seeds = [node.Address], Credential = Credential.OfSecret(Secret) };
        var seams = ClientSeams.OfMachine(new SocketNetworkOptions { Tls = tls });
        await using var client = new GraftClient(asked, seams);
        ClientOptions impatient = asked with { OutagePatience = TimeSpan.Zero };
        await using var stranger = new GraftClient(impatient with { Credential = null }, seams);
        await using var eavesdropper = new GraftClient(impatient);

        long total = await client.ProposeAsync<Add, long>(new Add(5, "me"), default, cancellation);
        long seen = await client.AskAsync<Question, long>(new Question(Times: 2), default, default, cancellation);

        Assert.Equal((5, 10), (total, seen));
        await Assert.ThrowsAnyAsync<GraftException>(() => stranger.DescribeAsync(default, cancellation).AsTask());
        await Assert.ThrowsAnyAsync<GraftException>(() => eavesdropper.DescribeAsync(default, cancellation).AsTask());
        await host.StopAsync(cancellation);
    }

    [Fact]
    public async Task The_first_node_restarts_without_Found_and_still_creates_new_groups()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        var added = new GroupId(7);
        foreach (bool isFirstStart in (bool[])[true, false])
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
            builder.Configuration.AddInMemoryCollection([
                new("Graft:DataDirectory", Path.Join(_root, "data")),
                new("Graft:Found", isFirstStart ? "true" : null),
            ]);
            builder
                .Services.AddGraft<Counter, Add, long>(builder.Configuration.GetSection("Graft"))
                .Configure<GraftOptions>(graft =>
                    graft.ConfigureNode = isFirstStart ? null : options => options.Groups.Add(added)
                );
            using IHost host = builder.Build();

            await host.StartAsync(cancellation);
            GraftNode node = await host.Services.GetRequiredService<HostedNode>().StartedAsync(cancellation);

            Assert.Equal(isFirstStart ? NodeOrigin.Founded : NodeOrigin.Known, node.Origin);
            await Poll.UntilAsync(() => isFirstStart || node.Group(added).Members.IncomingVoters.Length == 1);
            await host.StopAsync(cancellation);
        }
    }

    [Theory]
    [InlineData("", 200)]
    [InlineData("lost", 504)]
    [InlineData("busy", 503)]
    [InlineData("expired", 409)]
    [InlineData("forgotten", 504)]
    [InlineData("null", 400)]
    [InlineData("newer", 400)]
    [InlineData("bug", 500)]
    public async Task A_failed_node_call_maps_to_an_HTTP_status_for_its_outcome(string how, int status)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        var node = new InMemoryRaftNode<Counter, Add, long>(new Counter())
        {
            Failure = how switch
            {
                "lost" => new UnknownOutcomeException("The leader on machine-7 was lost.", default),
                "expired" => new RejectedException(RejectReason.SessionExpired, "machine-7 doesn't know the session."),
                "forgotten" => new RejectedException(RejectReason.AnswerForgotten, "machine-7 has no answer."),
                "newer" => new RejectedException(RejectReason.Malformed, "machine-7 doesn't know the property."),
                "busy" => new OverloadedException("machine-7 has too much to do.", TimeSpan.FromSeconds(3)),
                _ => null,
            },
        };
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<IRaftNode<Counter, Add, long>>(node);
        await using WebApplication app = builder.Build();
        app.UseGraftFailures();
        app.Map("/", async (IRaftNode<Counter, Add, long> counter, CancellationToken gone) =>
            how == "bug"
                ? throw new InvalidOperationException("machine-7")
                : await counter.ProposeAsync(new Add(5, how == "null" ? null! : "me"), gone)
        );
        await app.StartAsync(cancellation);

        using var browser = new HttpClient();
        using HttpResponseMessage answer = await browser.GetAsync(new Uri(app.Urls.Single()), cancellation);
        string text = await answer.Content.ReadAsStringAsync(cancellation);

        Assert.Equal(status, (int)answer.StatusCode);
        Assert.Equal(how == "busy" ? TimeSpan.FromSeconds(3) : null, answer.Headers.RetryAfter?.Delta);
        Assert.DoesNotContain("machine-7", text, StringComparison.Ordinal);
        Assert.Equal(how == "busy", text.Contains("\"reason\":\"Overloaded\"", StringComparison.Ordinal));
        Assert.Equal(how == "busy", text.Contains("The node is overloaded.", StringComparison.Ordinal));
        Assert.Equal(how == "newer", text.Contains("During a deployment", StringComparison.Ordinal));
        bool isProblem = answer.Content.Headers.ContentType?.MediaType == "application/problem+json";
        Assert.Equal(how is not ("" or "bug"), isProblem);
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    internal sealed record Add(long Amount, string By);

    internal sealed record Question(int Times);

    internal sealed class Counter : IStateMachine<Add, long>, IRemoteQueries<Question, long>
    {
        private long _total;

        public long Apply(Add command, AppliedAt at) => _total += command.Amount;

        public long Answer(Question query) => _total * query.Times;

        public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, _total);

        public void Load(Stream snapshot) => _total = JsonSerializer.Deserialize<long>(snapshot);
    }
}
