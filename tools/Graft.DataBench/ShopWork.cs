using System.Data.Common;
using Dapper;
using Microsoft.EntityFrameworkCore;

namespace Graft.DataBench;

/// <summary>A workload: the database operations of one application request.</summary>
/// <param name="Name">The name in the report.</param>
/// <param name="RunAsync">Runs the workload once for the given customer id.</param>
internal sealed record ShopWork(string Name, Func<Shop, int, Task> RunAsync)
{
    private const int PageSize = 10;

    internal static IReadOnlyList<ShopWork> All { get; } =
    [
        new ShopWork("Dapper: insert a row", InsertByDapperAsync),
        new ShopWork("Dapper: read by key", ReadByDapperAsync),
        new ShopWork("Dapper: a page", PageByDapperAsync),
        new ShopWork("EF Core: insert a row", InsertByEntitiesAsync),
        new ShopWork("EF Core: read by key", ReadByEntitiesAsync),
        new ShopWork("EF Core: a page", PageByEntitiesAsync),
    ];

    private static async Task InsertByDapperAsync(Shop shop, int customer)
    {
        await using DbConnection connection = shop.Connect();
        long id = await connection.ExecuteScalarAsync<long>(
            "INSERT INTO purchase(customerid, placedat, note) VALUES (@customer, 0, 'by bench') RETURNING id",
            new { customer }
        );
        Check(id > 0);
    }

    private static async Task ReadByDapperAsync(Shop shop, int customer)
    {
        await using DbConnection connection = shop.Connect();
        Customer? found = await connection.QuerySingleAsync<Customer>(
            "SELECT id, name, city FROM customer WHERE id = @customer",
            new { customer }
        );
        Check(found.Id == customer);
    }

    private static async Task PageByDapperAsync(Shop shop, int customer)
    {
        await using DbConnection connection = shop.Connect();
        var key = new { customer, PageSize };
        Customer? found = await connection.QuerySingleAsync<Customer>(
            "SELECT id, name, city FROM customer WHERE id = @customer",
            key
        );
        IEnumerable<OrderTotal> orders = await connection.QueryAsync<OrderTotal>(
            "SELECT p.id AS id, p.placedat AS placedat, CAST(SUM(l.quantity * l.cents) AS BIGINT) AS cents "
                + "FROM purchase p JOIN line l ON l.orderid = p.id WHERE p.customerid = @customer "
                + "GROUP BY p.id, p.placedat ORDER BY p.id LIMIT @PageSize",
            key
        );
        long count = await connection.ExecuteScalarAsync<long>(
            "SELECT count(*) FROM purchase WHERE customerid = @customer",
            key
        );
        Check(found.Id == customer && orders.Count() == PageSize && count >= PageSize);
    }

    private static async Task InsertByEntitiesAsync(Shop shop, int customer)
    {
        await using ShopContext context = shop.CreateContext();
        var order = new Order { CustomerId = customer, Note = "by bench" };
        context.Orders.Add(order);
        await context.SaveChangesAsync();
        Check(order.Id > 0);
    }

    private static async Task ReadByEntitiesAsync(Shop shop, int customer)
    {
        await using ShopContext context = shop.CreateContext();
        Customer found = await context.Customers.AsNoTracking().SingleAsync(one => one.Id == customer);
        Check(found.Id == customer);
    }

    private static async Task PageByEntitiesAsync(Shop shop, int customer)
    {
        await using ShopContext context = shop.CreateContext();
        Customer found = await context.Customers.AsNoTracking().SingleAsync(one => one.Id == customer);
        var orders = await context
            .Orders.Where(order => order.CustomerId == customer && order.Lines.Count > 0)
            .OrderBy(static order => order.Id)
            .Take(PageSize)
            .Select(static order => new
            {
                order.Id,
                order.PlacedAt,
                Cents = order.Lines.Sum(static line => line.Quantity * line.Cents),
            })
            .ToListAsync();
        int count = await context.Orders.CountAsync(order => order.CustomerId == customer);
        Check(found.Id == customer && orders.Count == PageSize && count >= PageSize);
    }

    private static void Check(bool isRight)
    {
        if (!isRight)
        {
            throw new Bench.BenchmarkFailedException("A database returned an unexpected result.");
        }
    }

    private sealed class OrderTotal
    {
        public long Id { get; set; }

        public long PlacedAt { get; set; }

        public long Cents { get; set; }
    }
}
