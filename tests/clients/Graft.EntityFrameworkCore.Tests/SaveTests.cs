using Graft.Data;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Tests the commands that SaveChanges sends, and its atomicity.</summary>
public sealed class SaveTests(SharedServer server)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Five_rows_with_generated_keys_are_one_request()
    {
        var sent = new SentCommands();
        await using Shop shop = server.CreateShop(options => options.AddInterceptors(sent));
        sent.Texts.Clear();
        Customer[] customers = [.. Enumerable.Range(1, 5).Select(static at => new Customer { Name = $"c{at}" })];

        shop.AddRange(customers);
        int saved = await shop.SaveChangesAsync(Cancellation);

        Assert.Equal(5, saved);
        Assert.Single(sent.Texts);
        Assert.Equal([1, 2, 3, 4, 5], customers.Select(static customer => customer.Id));
        await using Shop other = server.OpenShop();
        Assert.Equal("c4", (await other.Customers.FindAsync([4], Cancellation))!.Name);
    }

    [Fact]
    public void A_parent_and_its_children_are_saved_together()
    {
        using Shop shop = server.CreateShop();
        var ann = new Customer
        {
            Name = "ann",
            Orders =
            {
                new Order { Total = 1.5m },
                new Order { Total = 2.25m },
            },
        };

        shop.Add(ann);
        shop.SaveChanges();

        using Shop other = server.OpenShop();
        Customer read = other.Customers.Include(static customer => customer.Orders).Single();
        Assert.Equal([1.5m, 2.25m], read.Orders.Select(static order => order.Total).Order());
        Assert.All(read.Orders, order => Assert.Equal(ann.Id, order.CustomerId));
    }

    [Fact]
    public async Task A_stale_row_keeps_the_whole_batch_from_being_saved()
    {
        await using Shop shop = server.CreateShop();
        shop.AddRange(new Customer { Name = "ann" }, new Customer { Name = "bob" }, new Customer { Name = "cid" });
        await shop.SaveChangesAsync(Cancellation);
        await using Shop other = server.OpenShop();
        await other
            .Customers.Where(static each => each.Name == "bob")
            .ExecuteUpdateAsync(static set => set.SetProperty(static each => each.Version, 7), Cancellation);

        foreach (Customer customer in shop.Customers.Local)
        {
            customer.Name += "!";
        }

        DbUpdateConcurrencyException thrown = await Assert.ThrowsAsync<DbUpdateConcurrencyException>(() =>
            shop.SaveChangesAsync(Cancellation)
        );

        Assert.Equal("bob!", ((Customer)Assert.Single(thrown.Entries).Entity).Name);
        Assert.Equal(
            ["ann", "bob", "cid"],
            await other.Customers.Select(static each => each.Name).Order().ToListAsync(Cancellation)
        );
    }

    [Fact]
    public void An_interceptor_can_accept_that_a_row_is_gone()
    {
        using Shop shop = server.CreateShop(static options => options.AddInterceptors(new Forgiving()));
        shop.AddRange(new Customer { Name = "ann" }, new Customer { Name = "bob" }, new Customer { Name = "cid" });
        shop.SaveChanges();
        using Shop other = server.OpenShop();
        other.Customers.Where(static each => each.Name == "bob").ExecuteDelete();

        shop.RemoveRange(shop.Customers.Local.Where(static each => each.Name != "cid").ToArray());
        shop.SaveChanges();

        Assert.Equal("cid", other.Customers.Single().Name);
    }

    [Fact]
    public void A_violated_constraint_names_its_entity_and_undoes_the_batch()
    {
        using Shop shop = server.CreateShop();
        shop.AddRange(new Customer { Name = "ann" }, new Customer { Name = "bob" }, new Customer { Name = "ann" });

        DbUpdateException thrown = Assert.Throws<DbUpdateException>(() => shop.SaveChanges());

        Assert.Equal("ann", ((Customer)Assert.Single(thrown.Entries).Entity).Name);
        Assert.Equal(2067, Assert.IsType<GraftSqlException>(thrown.InnerException).SqliteExtendedErrorCode);
        Assert.Empty(server.OpenShop().Customers);
    }

    [Fact]
    public async Task A_save_within_a_transaction_is_committed_with_it()
    {
        var sent = new SentCommands();
        await using Shop shop = server.CreateShop(options => options.AddInterceptors(sent));
        await using Shop other = server.OpenShop();

        await using (IDbContextTransaction lost = await shop.Database.BeginTransactionAsync(Cancellation))
        {
            shop.Add(new Customer { Name = "ann" });
            await shop.SaveChangesAsync(Cancellation);
            Assert.Equal(1, await shop.Customers.CountAsync(Cancellation));
        }

        shop.ChangeTracker.Clear();
        Assert.Equal(0, await other.Customers.CountAsync(Cancellation));
        await using IDbContextTransaction kept = await shop.Database.BeginTransactionAsync(Cancellation);
        shop.Add(new Customer { Name = "bob" });
        await shop.SaveChangesAsync(Cancellation);
        await kept.CommitAsync(Cancellation);

        Assert.Equal("bob", (await other.Customers.SingleAsync(Cancellation)).Name);
        Assert.DoesNotContain("SAVEPOINT", sent.Texts);
    }

    [Fact]
    public void A_transaction_remains_usable_after_a_failed_save()
    {
        using Shop shop = server.CreateShop();
        shop.Add(new Customer { Name = "ann" });
        shop.SaveChanges();

        using IDbContextTransaction transaction = shop.Database.BeginTransaction();
        var twice = new Customer { Name = "ann", Orders = { new Order() } };
        shop.AddRange(new Customer { Name = "bob" }, twice);
        Assert.Throws<DbUpdateException>(() => shop.SaveChanges());
        twice.Name = "cid";
        shop.SaveChanges();
        transaction.CreateSavepoint("before");
        shop.Customers.ExecuteDelete();
        transaction.RollbackToSavepoint("before");
        transaction.Commit();

        using Shop other = server.OpenShop();
        Assert.Equal(["ann", "bob", "cid"], other.Customers.Select(static each => each.Name).Order());
    }

    private sealed class Forgiving : SaveChangesInterceptor
    {
        public override InterceptionResult ThrowingConcurrencyException(
            ConcurrencyExceptionEventData eventData,
            InterceptionResult result
        ) => InterceptionResult.Suppress();
    }
}
