using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;

/// <summary>A theater with twenty seats.</summary>
internal sealed class Theatre(DbContextOptions<Theatre> options) : DbContext(options)
{
    public DbSet<Seat> Seats => Set<Seat>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<Seat>().HasData(Enumerable.Range(1, 20).Select(static id => new Seat { Id = id }));
}

internal sealed class Seat
{
    public int Id { get; init; }

    // Optimistic concurrency: if two guests both see the seat as free, only the first save succeeds.
    [ConcurrencyCheck]
    public string? Guest { get; set; }
}
