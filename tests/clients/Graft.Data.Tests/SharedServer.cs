using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;

[assembly: AssemblyFixture(typeof(Graft.Data.Tests.SharedServer))]

namespace Graft.Data.Tests;

/// <summary>One server for all tests. Each test names its tables after itself.</summary>
public sealed class SharedServer : IAsyncLifetime
{
    private GraftTestServer? _server;

    public string ConnectionString { get; internal set; } = "";

    public async ValueTask InitializeAsync()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        _server = await GraftTestServer.StartAsync(cancellation: cancellation);
        ConnectionString = _server.ConnectionString;

        // The tests run in parallel, so one test's open transaction must not delay the others.
        await _server.Server.Database.SetClusterSettingAsync(
            ClusterSetting.WriteLock,
            default,
            new WriteOptions { Timeout = HangLimit.Duration },
            cancellation
        );
    }

    public ValueTask DisposeAsync() => _server!.DisposeAsync();

    public GraftConnection Open(string settings = "")
    {
        var connection = new GraftConnection($"{ConnectionString};{settings}");
        connection.Open();
        return connection;
    }
}
