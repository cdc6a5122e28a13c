using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>A context of customers and their orders.</summary>
public sealed class Shop(DbContextOptions<Shop> options) : DbContext(options)
{
    public DbSet<Customer> Customers => Set<Customer>();

    public DbSet<Order> Orders => Set<Order>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<Customer>().HasIndex(customer => customer.Name).IsUnique();
}

public sealed class Customer
{
    public int Id { get; set; }

    public required string Name { get; set; }

    [ConcurrencyCheck]
    public int Version { get; set; }

    public List<Order> Orders { get; } = [];
}

public sealed class Order
{
    public int Id { get; set; }

    public int CustomerId { get; set; }

    public DateTime Placed { get; set; }

    public decimal Total { get; set; }
}
