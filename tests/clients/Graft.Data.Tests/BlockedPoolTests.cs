using System.Diagnostics;
using Graft.Network;
using Graft.Network.Tests.Sockets;
using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;

namespace Graft.Data.Tests;

/// <summary>Runs the provider in a child process whose only pool thread is blocked. The servers run here.</summary>
[Trait("Tier", "All")]
public sealed class BlockedPoolTests : IAsyncDisposable
{
    private const string Password = "correct horse";

    private readonly Certificates _certificates = new();
    private readonly List<GraftTestServer> _nodes = [];
    private readonly CancellationTokenSource _limit = HangLimit.Start();

    [Fact]
    public async Task Synchronous_tests_and_a_failover_with_TLS_need_no_pool_thread()
    {
        await using var server = new SharedServer();
        await server.InitializeAsync();
        string assembly = typeof(StartupHook).Assembly.Location;
        var start = new ProcessStartInfo("dotnet", [assembly, server.ConnectionString, await StartClusterAsync()])
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["DOTNET_STARTUP_HOOKS"] = assembly },
        };
        List<string> steps = [];

        using Process child = Process.Start(start)!;
        await using CancellationTokenRegistration killing = _limit.Token.Register(child.Kill);
        Task<string> errors = child.StandardError.ReadToEndAsync(CancellationToken.None);
        while (await child.StandardOutput.ReadLineAsync(CancellationToken.None) is { } step)
        {
            steps.Add(step);
            if (step is BlockedPoolProcess.StopLeader)
            {
                GraftTestServer leader = _nodes.Find(static node => node.Server.Node.Group().IsLeader) ?? _nodes[0];
                _nodes.Remove(leader);
                await leader.DisposeAsync();
                child.StandardInput.Close();
            }
        }

        Assert.True(steps is [.., BlockedPoolProcess.Done], $"Failed at: {steps.LastOrDefault()}\n{await errors}");
        Assert.Contains(nameof(ConnectionTests.A_connect_timeout_names_the_unresponsive_address), steps);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (GraftTestServer node in _nodes)
        {
            await node.DisposeAsync();
        }

        _certificates.Dispose();
        _limit.Dispose();
    }

    // Returns the connection string.
    private async Task<string> StartClusterAsync()
    {
        string secretFile = _certificates.PathOf("secret");
        await File.WriteAllTextAsync(secretFile, $"{Guid.NewGuid():N}{Guid.NewGuid():N}", _limit.Token);
        TlsOptions tls = _certificates.For("node") with { RequiresClientCertificate = false };
        var options = new GraftTestServerOptions
        {
            Configure = server =>
            {
                (server.Tls, server.SecretFile, server.Found) = (tls, secretFile, _nodes.Count == 0);
                server.ConfigureNode += static node => node.ElectionTimeout = TimeSpan.FromSeconds(1);
                _nodes.ForEach(node => server.Join.Add(node.Server.Address));
            },
        };
        _nodes.Add(await GraftTestServer.StartAsync(options, _limit.Token));
        var account = new AccountChange.Put(
            0,
            "ada",
            AccountRights.None with
            {
                IsAdministrator = true,
            },
            Verifier.OfPassword(Password)
        );
        WriteResult added = await _nodes[0]
            .Server.Node.Group()
            .WriteAsync(SqlWire.Encode(account), new WriteOptions { Timeout = HangLimit.Duration }, _limit.Token);
        Assert.Null(SqlWire.DecodeAnswer(added.Answer).Refusal);
        _nodes.Add(await GraftTestServer.StartAsync(options, _limit.Token));
        _nodes.Add(await GraftTestServer.StartAsync(options, _limit.Token));

        // A node starts without a vote if a voter is slow to respond, and two voters wouldn't survive the failover.
        await Poll.UntilAsync(() =>
            _nodes.TrueForAll(static node =>
                node.Server.Node.Group().Members is { IsJoint: false, IncomingVoters.Length: 3 }
            )
        );
        return new GraftConnectionStringBuilder
        {
            Host = string.Join(',', _nodes.Select(static node => $"localhost:{node.Server.Address.Port}")),
            Username = "ada",
            Password = Password,
            Tls = true,
            CertificateAuthority = _certificates.AuthorityPath,
            ConnectTimeout = (int)HangLimit.Duration.TotalSeconds,
            DefaultTimeout = 0,
        }.ConnectionString;
    }
}
