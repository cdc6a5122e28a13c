using System.Transactions;
using Microsoft.EntityFrameworkCore;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Tests contexts in a <see cref="TransactionScope"/>.</summary>
public sealed class TransactionScopeTests(SharedServer server)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task With_Enlist_several_contexts_commit_or_roll_back_together(bool completes)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        void Enlist(DbContextOptionsBuilder options) => options.UseGraft($"{server.ConnectionString};Enlist=True");
        await using Shop first = server.CreateShop(Enlist),
            second = server.OpenShop(Enlist);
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
        using Shop shop = server.OpenShop(options =>
            options.UseGraft($"{server.ConnectionString};Enlist=True").AddInterceptors(new CommandWrapper())
        );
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
    public void Without_Enlist_a_scope_is_an_error()
    {
        using Shop shop = server.CreateShop();
        using var scope = new TransactionScope();

        Exception error = Assert.Throws<InvalidOperationException>(() => shop.Orders.Count());

        Assert.Contains("AmbientTransactionWarning", error.Message, StringComparison.Ordinal);
    }
}
