using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Tests creating, deleting and connecting to the cluster's single database.</summary>
public sealed class DatabaseTests(SharedServer server)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "All")]
    public async Task Deleting_the_database_drops_its_tables()
    {
        await using Shop shop = server.CreateShop();
        shop.Add(new Customer { Name = "ann", Orders = { new Order() } });
        await shop.SaveChangesAsync(Cancellation);
        await shop.Database.ExecuteSqlAsync(
            $"CREATE VIEW names AS SELECT Name FROM Customers; CREATE VIRTUAL TABLE texts USING fts5(body)",
            Cancellation
        );

        Assert.False(await shop.Database.EnsureCreatedAsync(Cancellation));
        Assert.True(await shop.Database.EnsureDeletedAsync(Cancellation));
        Assert.False(await shop.Database.EnsureDeletedAsync(Cancellation));
        Assert.True(await shop.Database.EnsureCreatedAsync(Cancellation));

        Assert.Equal(0, await shop.Customers.CountAsync(Cancellation));
        Assert.True(await shop.Database.CanConnectAsync(Cancellation));
    }

    [Fact]
    public async Task Several_instances_may_create_the_tables_at_once()
    {
        Shop[] shops = [.. Enumerable.Range(0, 4).Select(_ => server.OpenShop())];
        await shops[0].Database.EnsureDeletedAsync(Cancellation);

        bool[] created = await Task.WhenAll(
            shops.Select(static shop => shop.Database.EnsureCreatedAsync(Cancellation))
        );

        Assert.Single(created, static each => each);
        Assert.Equal(0, await shops[0].Customers.CountAsync(Cancellation));
        Array.ForEach(shops, static shop => shop.Dispose());
    }

    [Fact]
    public async Task A_health_check_queries_the_cluster()
    {
        var services = new ServiceCollection();
        services.AddLogging();
        services.AddDbContextPool<Shop>(options => options.UseGraft(server.ConnectionString));
        services.AddHealthChecks().AddDbContextCheck<Shop>();
        await using ServiceProvider provider = services.BuildServiceProvider();

        HealthReport report = await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancellation);

        Assert.Equal(HealthStatus.Healthy, report.Status);
    }

    [Fact]
    public void A_local_file_is_refused_with_advice()
    {
        using var file = new Microsoft.Data.Sqlite.SqliteConnection("Data Source=:memory:");

        ArgumentException thrown = Assert.Throws<ArgumentException>(() => new DbContextOptionsBuilder().UseGraft(file));

        Assert.Contains("GraftConnection", thrown.Message, StringComparison.Ordinal);
    }
}
