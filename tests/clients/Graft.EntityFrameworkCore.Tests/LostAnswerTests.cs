using Graft.Network;
using Graft.TestServer;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>A save whose response is lost has been applied exactly once when it returns.</summary>
public sealed class LostAnswerTests : IAsyncLifetime
{
    private Relay? _relay;
    private GraftTestServer? _server;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _relay = new Relay();
        _server = await GraftTestServer.StartAsync(
            new GraftTestServerOptions
            {
                Configure = options => options.Advertised = new NodeAddress("127.0.0.1", _relay.Port),
            },
            Cancellation
        );
        _relay.Target = _server.Server.Node.Address.Port;
    }

    public async ValueTask DisposeAsync()
    {
        await _server!.DisposeAsync();
        await _relay!.DisposeAsync();
    }

    [Fact]
    public async Task A_save_is_resolved_before_it_returns()
    {
        await using Shop shop = await CreateShopAsync();
        Customer[] customers = [new() { Name = "ann" }, new() { Name = "bob" }];
        shop.AddRange(customers);

        _relay!.LoseNextAnswer();
        await shop.SaveChangesAsync(Cancellation);

        Assert.Equal(1, _relay.Lost);
        Assert.Equal([1, 2], customers.Select(static each => each.Id));
        Assert.Equal(2, await shop.Customers.CountAsync(Cancellation));
    }

    [Fact]
    public async Task A_commit_is_resolved_before_it_returns()
    {
        await using Shop shop = await CreateShopAsync();
        await using IDbContextTransaction transaction = await shop.Database.BeginTransactionAsync(Cancellation);
        shop.Add(new Customer { Name = "ann" });
        await shop.SaveChangesAsync(Cancellation);

        _relay!.LoseNextAnswer();
        await transaction.CommitAsync(Cancellation);

        Assert.Equal(1, _relay.Lost);
        Assert.Equal("ann", (await shop.Customers.SingleAsync(Cancellation)).Name);
    }

    private async Task<Shop> CreateShopAsync()
    {
        var shop = new Shop(new DbContextOptionsBuilder<Shop>().UseGraft(_server!.ConnectionString).Options);
        await shop.Database.EnsureCreatedAsync(Cancellation);
        return shop;
    }
}
