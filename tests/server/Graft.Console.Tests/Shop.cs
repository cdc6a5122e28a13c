using Graft.Pages.Tests;
using Graft.TestServer;

[assembly: AssemblyFixture(typeof(Shop))]

namespace Graft.Pages.Tests;

/// <summary>
/// A node with sample tables, shared by many tests. The data includes a foreign key and text that looks like markup.
/// Tests may modify only <c>draft</c>.
/// </summary>
public sealed class Shop : IAsyncLifetime
{
    internal const string Sql = """
        CREATE TABLE customer (id INTEGER PRIMARY KEY, name TEXT NOT NULL, note TEXT);
        CREATE TABLE invoice (id INTEGER PRIMARY KEY, customer INTEGER REFERENCES customer, cents INTEGER);
        CREATE INDEX invoice_customer ON invoice(customer);
        CREATE TABLE draft (id INTEGER PRIMARY KEY);
        INSERT INTO draft VALUES (1), (2);
        INSERT INTO customer VALUES (1, 'Ann', '<img src=x onerror=alert(1)>'), (2, 'Bob', NULL);
        INSERT INTO invoice VALUES (10, 1, 9007199254740993), (11, 2, 500);
        """;

    private GraftTestServer? _server;

    internal GraftTestServer Server => _server!;

    internal Uri Address => new($"http://{Server.Server.Address}");

    /// <summary>Starts the server.</summary>
    public async ValueTask InitializeAsync() =>
        _server = await SingleNode.StartAsync(Sql, static options => options.Name = "node1");

    /// <summary>Stops the server.</summary>
    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? default;
}
