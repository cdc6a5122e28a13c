using Graft.Network;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>Tests which tables a copy of the rows contains, and the limits on copies.</summary>
public sealed class RowCopyTests
{
    private const string TwoPages = "CREATE TABLE t(a); INSERT INTO t VALUES (zeroblob(300000))";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("x_content", "fts5(a, content='x_content')")]
    [InlineData("x_content", "fts5(a, CONT = '', contentless_unindexed=1)")]
    [InlineData("x_docsize", "fts5(a UNINDEXED, b, content='', contentless_unindexed=1, columnsize='0')")]
    [InlineData("x_content", "fts4(a DECIMAL(1, 2), content=x_content)")]
    [InlineData("x_docsize", "fts4(content, matchinfo=fts3)")]
    [InlineData("x_docsize", "fts3(a, content=t)")]
    [InlineData("x_stat", "fts3")]
    public async Task An_ordinary_table_with_the_name_of_a_shadow_table_is_delivered(string table, string module)
    {
        await using TestDatabase database = await ChangeTesting.OpenAsync();
        await database.WriteAsync($"CREATE TABLE {table}(a); INSERT INTO {table} VALUES (1)");
        await using ChangeSubscription stream = await database.SubscribeAsync();

        await database.WriteAsync($"CREATE VIRTUAL TABLE x USING {module}");

        await using ChangeSubscription copy = database.Subscribe(new ChangeStreamOptions { IncludeRows = true });
        Assert.Equal("Schema x; Commit", await stream.TextAsync());
        Assert.Equal($"Reset; Schema {table}; Row {table} 1; Schema x; Commit", await copy.TextAsync());
    }

    [Fact]
    public async Task A_remote_subscriber_that_is_too_slow_for_every_copy_fails()
    {
        var time = new VirtualTime();
        await using TestDatabase database = await ChangeTesting.OpenAsync(time: time);
        await database.WriteAsync(TwoPages);
        var remote = new RemoteChanges(
            async (query, _, _, cancellation) =>
                new QueryResult(default, default, await database.Machine.QueryAsync(query, cancellation)),
            new InstantTime()
        );
        int copies = 0;

        ChangeStreamException failure = await Assert.ThrowsAsync<ChangeStreamException>(async () =>
        {
            var options = new ChangeStreamOptions { IncludeRows = true };
            CancellationToken cancellation = TestContext.Current.CancellationToken;
            await foreach ((IReadOnlyList<RowChange> page, _) in remote.ReadAsync(options, cancellation))
            {
                Assert.Equal(RowChangeKind.Reset, page[0].Kind);
                Assert.InRange(++copies, 1, 3);
                while (time.Elapsed < TimeSpan.FromSeconds(30 * copies))
                {
                    time.MoveToNext().ForEach(static timer => timer());
                }
            }
        });

        Assert.Equal((ChangeStreamError.CopyLost, 3), (failure.Error, copies));
        Assert.Contains("30 seconds", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_copy_that_is_kept_outlives_the_idle_timeout()
    {
        var time = new VirtualTime();
        await using TestDatabase database = await ChangeTesting.OpenAsync(time: time);
        await database.WriteAsync(TwoPages);
        await using ChangeSubscription copy = database.Subscribe(new ChangeStreamOptions { IncludeRows = true });
        await copy.PageAsync();

        while (time.Elapsed < TimeSpan.FromMinutes(1))
        {
            using ITimer step = time.CreateTimer(
                static _ => { },
                null,
                TimeSpan.FromSeconds(20),
                Timeout.InfiniteTimeSpan
            );
            time.MoveToNext().ForEach(static timer => timer());
            await copy.KeepCopyAsync(TestContext.Current.CancellationToken);
        }

        Assert.Equal(
            [RowChangeKind.Row, RowChangeKind.Commit],
            (await copy.DrainAsync()).Select(static change => change.Kind)
        );
    }

    [Fact]
    public async Task One_account_cannot_hold_all_copies()
    {
        await using TestDatabase database = await ChangeTesting.OpenAsync();
        await database.WriteAsync(TwoPages);
        string[] users = ["ada", "bob"];
        foreach (string user in users)
        {
            AccountRights rights = AccountRights.None.Change("read:t", isGranted: true)!;
            var put = new AccountChange.Put(database.Machine.Accounts.Revision, user, rights, Verifier.OfSecret(user));
            Assert.Null((await SnapshotTests.ExecuteAloneAsync(database, SqlWire.Encode(put))).Refusal);
        }

        var options = new ChangeStreamOptions { User = "ada", IncludeRows = true };
        ChangeSubscription[] held = [.. Enumerable.Range(0, 24).Select(_ => database.Subscribe(options))];
        foreach (ChangeSubscription each in held)
        {
            await each.PageAsync();
        }

        await using ChangeSubscription ada = database.Subscribe(options);
        await using ChangeSubscription bob = database.Subscribe(options with { User = "bob" });
        Assert.Equal(ChangeStreamError.TooManyCopies, await ada.ErrorAsync());
        Assert.NotEmpty(await bob.DrainAsync());
        foreach (ChangeSubscription each in held)
        {
            await each.DisposeAsync();
        }

        Assert.NotEmpty(await ada.DrainAsync());
    }

    // Skips the pause before a retry.
    private sealed class InstantTime : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, TimeSpan.Zero, period);
    }
}
