using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Text.Json;
using Graft.Data;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Tests retries of transactions that conflict with other writers.</summary>
public sealed class RetryTests(SharedServer server)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "All")]
    public async Task Concurrent_transactions_need_no_retry()
    {
        await using Shop shop = server.CreateShop();
        shop.Add(new Customer { Name = "ann" });
        await shop.SaveChangesAsync(Cancellation);
        TimeSpan limit = TimeSpan.FromMinutes(10);

        int[] versions = await server.WithWriteLockAsync(limit, () =>
            Task.WhenAll(Enumerable.Range(0, 100).Select(_ => IncrementAsync()))
        );

        Assert.Equal(Enumerable.Range(1, 100), versions.Order());

        async Task<int> IncrementAsync()
        {
            await using Shop own = server.OpenShop();
            own.Database.SetCommandTimeout(limit);
            await using IDbContextTransaction transaction = await own.Database.BeginTransactionAsync(Cancellation);
            Customer ann = await own.Customers.SingleAsync(Cancellation);
            ann.Version++;
            await own.SaveChangesAsync(Cancellation);
            await transaction.CommitAsync(Cancellation);
            return ann.Version;
        }
    }

    [Fact]
    public async Task A_conflicting_transaction_is_retried_if_retries_are_enabled()
    {
        await using Shop shop = server.CreateShop();
        shop.Add(new Customer { Name = "ann" });
        await shop.SaveChangesAsync(Cancellation);
        await using Shop retrying = server.OpenShop(static options =>
            options.UseGraft(static graft => graft.EnableRetryOnFailure(maxRetryDelay: TimeSpan.Zero))
        );
        int attempts = 0;

        await retrying
            .Database.CreateExecutionStrategy()
            .ExecuteAsync(
                async cancellation =>
                {
                    await AddOneAsync(retrying, attempts++ == 0 ? shop : null, cancellation);
                },
                Cancellation
            );

        Assert.Equal(2, attempts);
        Assert.Equal(11, (await shop.Customers.AsNoTracking().SingleAsync(Cancellation)).Version);
    }

    [Fact]
    public async Task InTransactionAsync_rereads_entities_after_a_conflict()
    {
        await using Shop shop = server.CreateShop();
        shop.Add(new Customer { Name = "ann" });
        await shop.SaveChangesAsync(Cancellation);
        await using Shop other = server.OpenShop();
        int attempts = 0;

        int version = await server.WithWriteLockAsync(TimeSpan.Zero, () => shop.Database.InTransactionAsync(
                async cancellation =>
                {
                    Customer ann = await shop.Customers.SingleAsync(cancellation);
                    if (attempts++ == 0)
                    {
                        await AddTenAsync(other, cancellation);
                    }

                    ann.Version++;
                    await shop.SaveChangesAsync(cancellation);
                    return ann.Version;
                },
                Cancellation
            ));

        Assert.Equal((2, 11), (attempts, version));
    }

    [Fact]
    public async Task A_change_of_an_entity_that_was_read_before_the_transaction_is_not_lost_silently()
    {
        await using Shop shop = server.CreateShop();
        var ann = new Customer { Name = "ann" };
        shop.Add(ann);
        await shop.SaveChangesAsync(Cancellation);

        InvalidOperationException thrown = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            shop.Database.InTransactionAsync(
                async cancellation =>
                {
                    ann.Version++;
                    await shop.SaveChangesAsync(cancellation);
                },
                Cancellation
            )
        );

        Assert.Contains("Customer.Version", thrown.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_transaction_whose_commit_never_arrived_is_retried()
    {
        var lost = new LostCommit(await BeginSessionAsync());
        await using Shop shop = server.CreateShop(options => options.AddInterceptors(lost));

        await shop.Database.InTransactionAsync(
            async cancellation =>
            {
                shop.Add(new Customer { Name = "ann" });
                await shop.SaveChangesAsync(cancellation);
            },
            Cancellation
        );

        Assert.True(lost.IsDone);
        Assert.Equal("ann", (await shop.Customers.SingleAsync(Cancellation)).Name);
    }

    [Fact]
    public async Task A_conflict_throws_a_transient_error_if_retries_are_disabled()
    {
        await using Shop shop = server.CreateShop();
        shop.Add(new Customer { Name = "ann" });
        await shop.SaveChangesAsync(Cancellation);
        await using Shop plain = server.OpenShop();

        GraftSqlException thrown = await Assert.ThrowsAsync<GraftSqlException>(() =>
            AddOneAsync(plain, shop, Cancellation)
        );

        Assert.True(thrown.IsTransient);
        Assert.Equal(10, (await shop.Customers.AsNoTracking().SingleAsync(Cancellation)).Version);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_migrator_seeds_again_after_its_commit_conflicts(bool isAsync)
    {
        await using Shop other = server.CreateShop();
        other.Add(new Customer { Name = "ann" });
        await other.SaveChangesAsync(Cancellation);
        int attempts = 0;
        await using Shop shop = server.OpenShop(options =>
            options
                .UseGraft(static graft => graft.EnableRetryOnFailure(maxRetryDelay: TimeSpan.Zero))
                .ConfigureWarnings(static warnings => warnings.Ignore(RelationalEventId.MigrationsNotFound))
                .UseSeeding((context, _) => Seed(context))
                .UseAsyncSeeding((context, _, _) => Task.FromResult(Seed(context)))
        );

        await server.WithWriteLockAsync(TimeSpan.Zero, async () =>
        {
            await (isAsync ? shop.Database.MigrateAsync(Cancellation) : Task.Run(Migrate, Cancellation));
            return true;
        });

        Assert.Equal(11, (await other.Customers.AsNoTracking().SingleAsync(Cancellation)).Version);

        void Migrate() => shop.Database.Migrate();

        int Seed(DbContext context)
        {
            int version = context.Set<Customer>().Sum(static each => each.Version);
            context.Database.ExecuteSql($"UPDATE Customers SET Version = {version + 1}");
            return attempts++ == 0 ? other.Database.ExecuteSql($"UPDATE Customers SET Version = 10") : 0;
        }
    }

    private static Task<int> AddTenAsync(Shop shop, CancellationToken cancellation) =>
        shop.Customers.ExecuteUpdateAsync(
            static set => set.SetProperty(static each => each.Version, static each => each.Version + 10),
            cancellation
        );

    // Another context writes between the transaction's read and its commit.
    private static async Task AddOneAsync(Shop shop, Shop? other, CancellationToken cancellation)
    {
        shop.ChangeTracker.Clear();
        await using IDbContextTransaction transaction = await shop.Database.BeginTransactionAsync(
            IsolationLevel.Snapshot,
            cancellation
        );
        Customer ann = await shop.Customers.SingleAsync(cancellation);
        if (other is not null)
        {
            await AddTenAsync(other, cancellation);
        }

        ann.Version++;
        await shop.SaveChangesAsync(cancellation);
        await transaction.CommitAsync(cancellation);
    }

    // Returns the ID of a write that was never sent.
    private async Task<WriteId> BeginSessionAsync()
    {
        using var http = new HttpClient();
        string node = server.ConnectionString["Host=".Length..];
        using HttpResponseMessage answer = await http.PostAsync(
            new Uri($"http://{node}/api/v1/sessions?lifetime=1h"),
            null,
            Cancellation
        );
        using JsonDocument session = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(Cancellation));
        string number = session.RootElement.EnumerateObject().First().Value.GetString()!;
        return new WriteId(default, ulong.Parse(number, CultureInfo.InvariantCulture), 1);
    }

    /// <summary>Drops the first commit and reports its outcome as unknown.</summary>
    private sealed class LostCommit(WriteId write) : DbTransactionInterceptor
    {
        internal bool IsDone { get; private set; }

        public override ValueTask<InterceptionResult> TransactionCommittingAsync(
            DbTransaction transaction,
            TransactionEventData eventData,
            InterceptionResult result,
            CancellationToken cancellationToken = default
        )
        {
            if (IsDone)
            {
                return new ValueTask<InterceptionResult>(result);
            }

            IsDone = true;
            throw new GraftSqlException("lost", 10, 10) { UnknownWrite = write };
        }
    }
}
