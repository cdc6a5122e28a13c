using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Graft.DataBench;

/// <summary>The model of customers and their orders.</summary>
internal sealed class ShopContext(DbContextOptions<ShopContext> options) : DbContext(options)
{
    internal DbSet<Customer> Customers => Set<Customer>();

    internal DbSet<Order> Orders => Set<Order>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Customer>().ToTable("customer");
        modelBuilder.Entity<Order>().ToTable("purchase").HasIndex(static order => order.CustomerId);
        modelBuilder.Entity<OrderLine>().ToTable("line").HasIndex(static line => line.OrderId);

        // PostgreSQL folds unquoted names to lower case.
        foreach (
            IMutableProperty property in modelBuilder
                .Model.GetEntityTypes()
                .SelectMany(static entity => entity.GetProperties())
        )
        {
            property.SetColumnName(property.Name.ToLowerInvariant());
        }
    }
}

/// <summary>A customer of the shop.</summary>
internal sealed class Customer
{
    public long Id { get; set; }

    public required string Name { get; set; }

    public required string City { get; set; }

    public List<Order> Orders { get; } = [];
}

/// <summary>A customer's order.</summary>
internal sealed class Order
{
    public long Id { get; set; }

    public long CustomerId { get; set; }

    public long PlacedAt { get; set; }

    public required string Note { get; set; }

    public List<OrderLine> Lines { get; } = [];
}

/// <summary>One article of an order, with its quantity.</summary>
internal sealed class OrderLine
{
    public long Id { get; set; }

    public long OrderId { get; set; }

    public required string Article { get; set; }

    public long Quantity { get; set; }

    public long Cents { get; set; }
}
