using System.Net;
using Kommander;
using Kommander.Communication.Grpc;
using Kommander.Data;
using Kommander.Discovery;
using Kommander.Time;
using Kommander.WAL;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Graft.LibraryBench;

/// <summary>
/// Kommander with one partition, gRPC without TLS, and RocksDB with its default of synchronous writes. It takes no
/// checkpoints, so it never compacts its log.
/// </summary>
internal sealed class KommanderNode : ILibraryNode
{
    private const int Partition = 1;
    private const string LogType = "put";
    private const int PoolThreadsMin = 128;

    private static readonly Task<bool> Applied = Task.FromResult(true);

    private readonly IRaft _raft;
    private readonly SharedCalls? _shared;
    private long _appliedBytes;

    private KommanderNode(IRaft raft, bool sharesCalls)
    {
        _raft = raft;
        _shared = sharesCalls
            ? new SharedCalls(async commands => Check(await raft.ReplicateLogs(Partition, LogType, commands)))
            : null;
        raft.OnLogRestored += ApplyAsync;
        raft.OnReplicationReceived += ApplyAsync;
    }

    public long AppliedBytes => Volatile.Read(ref _appliedBytes);

    internal static async Task<ILibraryNode> StartAsync(NodeSetup setup, bool sharesCalls)
    {
        ThreadPool.SetMinThreads(PoolThreadsMin, PoolThreadsMin);
        var configuration = new RaftConfiguration
        {
            NodeName = FormattableString.Invariant($"node{setup.Index}"),
            NodeId = setup.Index + 1,
            Host = NodeSetup.Host,
            Port = setup.Port,
            InitialPartitions = 1,
            GrpcScheme = "http://",
            HttpScheme = "http://",
            TransportSecurity = new RaftTransportSecurityOptions { RequireTls = false },
        };
        configuration.GrpcEnableAppendLogsCoalescing |= !sharesCalls;

        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddConsole().SetMinimumLevel(LogLevel.Critical);
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, setup.Port, static listen => listen.Protocols = HttpProtocols.Http2)
        );
        builder.Services.AddKommanderGrpc();
        builder.Services.AddSingleton<IRaft>(services =>
        {
            ILogger<IRaft> logger = services.GetRequiredService<ILogger<IRaft>>();
            IEnumerable<int> others = setup.Ports.Where(port => port != setup.Port);
            return new RaftManager(
                configuration,
                new StaticDiscovery([.. others.Select(static port => new RaftNode(NodeSetup.AddressOf(port)))]),
                new RocksDbWAL(setup.Directory, "v1", logger),
                new GrpcCommunication(),
                new HybridLogicalClock(),
                logger
            );
        });
        WebApplication app = builder.Build();
        app.MapGrpcRaftRoutes();
        var node = new KommanderNode(app.Services.GetRequiredService<IRaft>(), sharesCalls);
        await app.StartAsync(CancellationToken.None);
        await node._raft.JoinCluster(cancellationToken: CancellationToken.None);
        return node;
    }

    public ValueTask<bool> IsLeaderAsync() => _raft.AmILeaderQuick(Partition);

    public async ValueTask WriteAsync(byte[] command)
    {
        if (_shared is null)
        {
            Check(await _raft.ReplicateLogs(Partition, LogType, command));
        }
        else
        {
            await _shared.WriteAsync(command);
        }
    }

    private static void Check(RaftReplicationResult result)
    {
        if (!result.Success)
        {
            throw new IOException($"Kommander returned {result.Status}.");
        }
    }

    private Task<bool> ApplyAsync(int partition, RaftLog log)
    {
        Interlocked.Add(ref _appliedBytes, log.LogData?.Length ?? 0);
        return Applied;
    }
}
