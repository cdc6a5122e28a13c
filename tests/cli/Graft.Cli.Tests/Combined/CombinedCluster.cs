using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>The in-process nodes of a <see cref="CombinedRun"/>, with their faults.</summary>
/// <param name="run">The run.</param>
/// <param name="name">The prefix of the data directories.</param>
/// <param name="archive">The archive that the nodes fill, or null.</param>
internal sealed class CombinedCluster(CombinedRun run, string name, string? archive = null) : IAsyncDisposable
{
    private readonly List<(string Name, GraftServer Server)> _nodes = [];
    private TimeSpan _electionTimeout;

    internal IReadOnlyList<GraftServer> Servers => _nodes.ConvertAll(static node => node.Server);

    internal string Addresses => string.Join(',', _nodes.Select(static node => node.Server.Address));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(static node => node.Server.DisposeAsync().AsTask()));
        _nodes.Clear();
    }

    internal async Task StartAsync(int nodes = 1)
    {
        _electionTimeout = TimeSpan.FromMilliseconds(nodes == 1 ? 50 : 500);
        while (_nodes.Count < nodes)
        {
            await AddNodeAsync();
        }
    }

    /// <summary>Runs a command as the cluster's administrator, and expects it to succeed.</summary>
    internal Task<TestTerminal> RunAsync(params string[] typed) => ExpectAsync(0, typed);

    /// <summary>Runs a command with a token, or as the administrator if there is none.</summary>
    internal Task<TestTerminal> RunWithTokenAsync(string? token, params string[] typed) =>
        token is null
            ? RunAsync(typed)
            : new TestTerminal { Variables = { ["GRAFT_TOKEN"] = token } }.ExpectAsync(0, [.. typed, "-c", Addresses]);

    internal async Task ExpectAsync(DocumentedRefusal refusal, params string[] typed)
    {
        TestTerminal refused = await ExpectAsync((int)refusal.Code, typed);
        Assert.True(
            (refused.Out + refused.Talk).Contains(refusal.Text, StringComparison.Ordinal),
            $"The message lacks '{refusal.Text}':\n{refused.Out}{refused.Error}"
        );
    }

    /// <summary>Waits until a node hosts a database, and has applied all of its acknowledged writes.</summary>
    internal async Task<HostedDatabase> FindAsync(string database, GraftServer? server = null)
    {
        server ??= Servers[0];
        await server.Node.Group().WaitAsync(default, HangLimit.Duration, Token);
        await Poll.UntilAsync(() => server.Databases!.Find(database) is not null);
        HostedDatabase found = server.Databases!.Find(database)!;
        await found.Group.WaitAsync(default, HangLimit.Duration, Token);
        return found;
    }

    internal async Task<SqlAnswer> QueryAsync(string database, string sql)
    {
        var query = new SqlQuery([new SqlStatement(sql)]) { AnswerBytesMax = SqlQuery.AnswerBytesCeiling };
        HostedDatabase hosted = await FindAsync(database);
        return (await hosted.Database.QueryAsync(query, default, HangLimit.Duration, Token)).Answer;
    }

    /// <summary>Injects a fault into the leader of a database, or into a random node.</summary>
    internal async Task InjectAsync(Feature fault, AuditedDatabase audited)
    {
        string database = audited.Name;
        (int victim, bool hitsLeader, bool isAbrupt) = (
            run.Random.Next(0, _nodes.Count - 1),
            run.Random.Chance(600),
            run.Random.Chance(500)
        );
        HostedDatabase hosted = await FindAsync(database);
        GroupStatus status = await hosted.Group.StatusAsync();
        int leader = _nodes.FindIndex(node => node.Server.Node.Id == status.Leader);
        victim = leader >= 0 && (hitsLeader || fault == Feature.LeaderChange) ? leader : victim;
        (string node, GraftServer server) = _nodes[victim];
        run.Log($"  fault: {fault} of {node}{(victim == leader ? ", the leader" : "")}");
        if (fault == Feature.LeaderChange)
        {
            GraftGroup group = (await FindAsync(database, server)).Group;
            if (await Record.ExceptionAsync(() => group.TransferLeadershipAsync(null, default, Token)) is { } failed)
            {
                // An election can overtake the transfer on a busy machine.
                run.Log($"  {failed.Message}");
                return;
            }

            audited.Succeeded.Add([fault]);
        }
        else
        {
            _nodes.RemoveAt(victim);
            if (isAbrupt)
            {
                // Without its server's help, the node neither drains its clients nor finishes its uploads.
                await server.Node.DisposeAsync();
            }

            await server.DisposeAsync();
            if (fault == Feature.Replacement)
            {
                await RunAsync("member", "remove", node, "--yes");
            }

            await AddNodeAsync(fault == Feature.Restart ? node : null);
            run.ClusterFeatures.Add(fault);
        }
    }

    /// <summary>Waits until a restarted node has recorded its new address, which commands may connect to.</summary>
    internal Task WaitForStartupAsync() =>
        Poll.UntilAsync(() => _nodes.TrueForAll(static node => node.Server.Node.StartupPending is null));

    private Task<TestTerminal> ExpectAsync(int code, string[] typed)
    {
        run.Log($"{name}$ graft {string.Join(' ', typed)}");
        string[] login = run.SecretFile is { } secret ? ["--secret-file", secret] : [];
        return new TestTerminal().ExpectAsync(code, [.. typed, "-c", Addresses, .. login]);
    }

    // A node that restarts gets another port, because another test could have taken its old one.
    private async Task AddNodeAsync(string? node = null)
    {
        node ??= $"{name}-{run.NextNumber()}";
        var options = new ServerOptions
        {
            Name = node,
            Found = _nodes.Count == 0,
            DataDirectory = run.PathOf(node),
            Listen = new NodeAddress("127.0.0.1", 0),
            SecretFile = run.SecretFile,
            Archive = archive,
            ArchiveKeyFile = archive is null ? null : run.KeyFile,
            StatementRules = archive is not null && run.Has(Feature.Conversion) ? RuleSets.Third : null,
            HoldsConversion = !run.ClusterFeatures.Contains(Feature.Conversion),
            WebhookHosts = { "127.0.0.1" },
            DefaultTimeout = TimeSpan.FromMinutes(4),
            DrainTimeout = TimeSpan.FromMilliseconds(100),
            ConfigureNode = each =>
            {
                (each.SegmentBytes, each.LogCacheBytes) = (5 << 20, 9 << 20);
                (each.ElectionTimeout, each.TrailingEntries) = (_electionTimeout, 1);
            },
        };
        _nodes.ForEach(other => options.Join.Add(other.Server.Address));
        Array.ForEach(run.Extensions, options.Extensions.Add);
        GraftServer server = await GraftServer.StartAsync(
            options,
            new ServerParts { Time = SlowClock.WithoutStalls },
            Token
        );
        _nodes.Add((node, server));

        // The next fault must find a cluster that tolerates it.
        if (_nodes.Count == 3)
        {
            await RunAsync("status", "--can-stop", _nodes[0].Name, "--wait", "4m");
        }
    }
}
