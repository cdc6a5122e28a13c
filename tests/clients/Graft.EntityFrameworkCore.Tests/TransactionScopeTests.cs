using System.Transactions;
using Microsoft.EntityFrameworkCore;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Tests contexts in a <see cref="TransactionScope"/>.</summary>
public sealed class TransactionScopeTests(SharedServer server)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Several_contexts_commit_or_roll_back_together(bool completes)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using Shop first = server.CreateShop(),
            second = server.OpenShop();
        await second.Database.OpenConnectionAsync(cancellation);

        using (
            var scope = new TransactionScope(
                TransactionScopeOption.Required,
                TimeSpan.Zero,
                TransactionScopeAsyncFlowOption.Enabled
            )
        )
        {
            first.Add(new Customer { Name = "ann", Orders = { new Order() } });
            await first.SaveChangesAsync(cancellation);
            (await second.Customers.SingleAsync(cancellation)).Orders.Add(new Order());
            await second.SaveChangesAsync(cancellation);
            if (completes)
            {
                scope.Complete();
            }
        }

        Assert.Equal(completes ? 2 : 0, await second.Orders.CountAsync(cancellation));
    }

    [Fact]
    public void A_wrapped_command_can_save_in_a_scope()
    {
        using Shop outside = server.CreateShop();
        using Shop shop = server.OpenShop(options => options.AddInterceptors(new CommandWrapper()));
        shop.AddRange(new Customer { Name = "ann" }, new Customer { Name = "bob" });
        Assert.Contains(
            "Begin a transaction",
            Assert.ThrowsAny<Exception>(() => shop.SaveChanges()).ToString(),
            StringComparison.Ordinal
        );

        using (var scope = new TransactionScope(TransactionScopeOption.Required, TimeSpan.Zero))
        {
            shop.SaveChanges();
            scope.Complete();
        }

        Assert.Equal(2, outside.Customers.Count());
    }

    [Fact]
    public void A_scope_never_commits_half_of_a_save()
    {
        using Shop shop = server.CreateShop(options => InSingleBatches(options, server.ConnectionString));
        shop.AddRange(new Customer { Name = "ann" }, new Customer { Name = "ann" });

        Assert.Throws<TransactionAbortedException>(() =>
        {
            using var scope = new TransactionScope(TransactionScopeOption.Required, TimeSpan.Zero);
            Assert.Throws<DbUpdateException>(() => shop.SaveChanges());
            scope.Complete();
        });

        Assert.Equal(0, shop.Customers.Count());
    }

    [Fact]
    public void Enlist_False_ignores_the_scope_and_keeps_each_save_atomic()
    {
        using Shop shop = server.CreateShop(options =>
            InSingleBatches(options, $"{server.ConnectionString};Enlist=False")
        );

        using (new TransactionScope(TransactionScopeOption.Required, TimeSpan.Zero))
        {
            shop.Add(new Customer { Name = "ann" });
            shop.SaveChanges();
            shop.AddRange(new Customer { Name = "bob" }, new Customer { Name = "bob" });
            Assert.Throws<DbUpdateException>(() => shop.SaveChanges());
        }

        Assert.Equal("ann", shop.Customers.Single().Name);
    }

    [Fact]
    public async Task A_scope_can_create_the_tables_without_waiting_for_its_own_lock()
    {
        await using Shop shop = server.OpenShop();
        await shop.Database.EnsureDeletedAsync(TestContext.Current.CancellationToken);

        int saved = await server.WithWriteLockAsync(TimeSpan.FromMinutes(10), () => Task.FromResult(CreateAndSave()));

        Assert.Equal(saved, await shop.Customers.CountAsync(TestContext.Current.CancellationToken));

        int CreateAndSave()
        {
            using var scope = new TransactionScope(TransactionScopeOption.Required, TimeSpan.Zero);
            shop.Database.EnsureCreated();
            shop.Add(new Customer { Name = "ann" });
            int count = shop.SaveChanges();
            scope.Complete();
            return count;
        }
    }

    [Fact]
    public async Task A_nested_scope_gets_the_lock_of_its_idle_outer_scope()
    {
        await using Shop outer = server.CreateShop(),
            inner = server.OpenShop();

        await server.WithWriteLockAsync(TimeSpan.FromMilliseconds(50), () => Task.FromResult(SaveBoth()));

        Assert.Equal("inner", (await inner.Customers.SingleAsync(TestContext.Current.CancellationToken)).Name);

        int SaveBoth()
        {
            using var abandoned = new TransactionScope(TransactionScopeOption.Required, TimeSpan.Zero);
            outer.Add(new Customer { Name = "outer" });
            outer.SaveChanges();
            using var nested = new TransactionScope(TransactionScopeOption.RequiresNew, TimeSpan.Zero);
            inner.Add(new Customer { Name = "inner" });
            int count = inner.SaveChanges();
            nested.Complete();
            return count;
        }
    }

    [Fact]
    public void An_empty_database_name_is_an_error()
    {
        using Shop shop = server.OpenShop(options => options.UseGraft($"{server.ConnectionString};Database="));

        Assert.Throws<ArgumentException>(() => shop.Database.EnsureDeleted());
    }

    private static void InSingleBatches(DbContextOptionsBuilder options, string connectionString) =>
        options.UseGraft(connectionString, static graft => graft.MaxBatchSize(1));
}
