using Graft.TestServer;

[assembly: AssemblyFixture(typeof(Graft.Data.Tests.SharedServer))]

namespace Graft.Data.Tests;

/// <summary>One server for all tests. Each test names its tables after itself.</summary>
public sealed class SharedServer : IAsyncLifetime
{
    private GraftTestServer? _server;

    public string ConnectionString => _server!.ConnectionString;

    public async ValueTask InitializeAsync() =>
        _server = await GraftTestServer.StartAsync(cancellation: TestContext.Current.CancellationToken);

    public ValueTask DisposeAsync() => _server!.DisposeAsync();

    public GraftConnection Open(string settings = "")
    {
        var connection = new GraftConnection($"{ConnectionString};{settings}");
        connection.Open();
        return connection;
    }
}
