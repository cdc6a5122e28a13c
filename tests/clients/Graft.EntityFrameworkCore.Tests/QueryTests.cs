using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Queries whose results would differ from those on a local file without the provider's support.</summary>
public sealed class QueryTests(SharedServer server)
{
    private static readonly string[] Names = ["ann", "bob"];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Queries_filter_group_and_join()
    {
        await using Shop shop = server.CreateShop();
        shop.Add(
            new Customer
            {
                Name = "ann",
                Orders =
                {
                    new Order { Total = 3 },
                    new Order { Total = 4 },
                },
            }
        );
        shop.Add(new Customer { Name = "bob", Orders = { new Order { Total = 5 } } });
        shop.Add(new Customer { Name = "cid" });
        await shop.SaveChangesAsync(Cancellation);

        var found = await shop
            .Customers.Where(static customer => Names.Contains(customer.Name) && customer.Name.StartsWith('a'))
            .Select(static customer => new { customer.Name, Count = customer.Orders.Count })
            .ToListAsync(Cancellation);

        Assert.Equal(new { Name = "ann", Count = 2 }, Assert.Single(found));
    }

    [Fact]
    public void Decimals_are_computed_exactly_by_the_server()
    {
        using Shop shop = server.CreateShop();
        shop.Add(
            new Customer
            {
                Name = "ann",
                Orders =
                {
                    new Order { Total = 0.1m },
                    new Order { Total = 0.2m },
                    new Order { Total = 123456789012345678901234m },
                },
            }
        );
        shop.SaveChanges();

        Assert.Equal(123456789012345678901234.3m, shop.Orders.Sum(static order => order.Total));
        Assert.Equal(0.2m, shop.Orders.Single(static order => order.Total + 0.1m == 0.3m).Total);
        Assert.Equal([0.1m, 0.2m], shop.Orders.Select(static order => order.Total).Order().Take(2));
    }

    [Fact]
    public async Task Now_is_the_time_of_the_application()
    {
        await using Shop shop = server.CreateShop();
        shop.Add(
            new Customer
            {
                Name = "ann",
                Orders =
                {
                    new Order { Placed = DateTime.Now.AddHours(-1) },
                    new Order { Placed = DateTime.Now.AddHours(1) },
                },
            }
        );
        await shop.SaveChangesAsync(Cancellation);
        IQueryable<Order> past = shop.Orders.Where(static order => order.Placed < DateTime.Now);

        Assert.Equal(1, await past.CountAsync(Cancellation));
        Assert.DoesNotContain("localtime", past.ToQueryString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_Half_is_sent_and_read()
    {
        using Shop shop = server.OpenShop();

        Half doubled = shop.Database.SqlQuery<Half>($"SELECT {(Half)0.75} * 2 AS Value").Single();

        Assert.Equal((Half)1.5, doubled);
    }

    [Fact]
    public void Raw_SQL_accepts_a_SqliteParameter()
    {
        using Shop shop = server.CreateShop();
        var name = new SqliteParameter("@name", "ann");

        shop.Database.ExecuteSqlRaw("INSERT INTO Customers (Name, Version) VALUES (@name, 7)", name);

        Assert.Equal(7, shop.Customers.FromSqlRaw("SELECT * FROM Customers WHERE Name = @name", name).Single().Version);
    }
}
