using Graft.Network;

namespace Graft.Sqlite.Tests;

/// <summary>Tests streams of row changes that meet a load, a change of permissions or a full disk.</summary>
public sealed class InterruptedChangeStreamTests
{
    private const string Tables = "CREATE TABLE t(a); CREATE TABLE u(a)";

    [Fact]
    public async Task A_load_in_the_middle_of_a_large_row_is_a_reset()
    {
        await using TestDatabase database = await OpenAsync();
        await using ChangeSubscription all = await database.SubscribeAsync();
        await database.WriteAsync("INSERT INTO t VALUES (zeroblob(400000))");
        Assert.Empty(await all.PageAsync());

        Assert.Null((await SnapshotTests.LoadAsync(database, LoadedDatabaseTests.Make("CREATE TABLE x(a)"))).Refusal);

        Assert.Equal("Reset; Commit", await all.TextAsync());
    }

    [Fact]
    public async Task A_stream_does_not_start_inside_a_transaction()
    {
        await using TestDatabase database = await OpenAsync();
        await database.WriteAsync("INSERT INTO t VALUES (zeroblob(40000)), (zeroblob(40000)), (1)");
        await using ChangeSubscription newest = await database.SubscribeAsync();

        await using ChangeSubscription inside = database.Subscribe(
            new ChangeStreamOptions { From = newest.Position - 1 }
        );

        Assert.Equal(ChangeStreamError.PositionUnknown, await inside.ErrorAsync());
    }

    [Fact]
    public async Task A_grant_starts_a_new_copy_and_continues_a_plain_stream()
    {
        await using TestDatabase database = await OpenAsync();
        await database.WriteAsync("INSERT INTO u VALUES (1)");
        await GrantAsync(database, "read:t");
        await using ChangeSubscription plain = await SubscribeAsync(database);
        await using ChangeSubscription copying = await SubscribeAsync(database, includesRows: true);

        await GrantAsync(database, "read:t", "read:u");
        await database.WriteAsync("UPDATE u SET a=2");

        Assert.Equal("Update u 1 2; Commit", await plain.TextAsync());
        Assert.Equal("Reset; Schema t; Schema u; Row u 2; Commit", await copying.TextAsync());
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_grant_in_the_middle_of_a_hidden_row_delivers_the_whole_row()
    {
        await using TestDatabase database = await OpenAsync();
        await GrantAsync(database, "read:t");
        await using ChangeSubscription ada = await SubscribeAsync(database);
        await database.WriteAsync("INSERT INTO u VALUES (zeroblob(4400000))");
        Assert.Empty(await ada.PageAsync());
        Assert.False(ada.IsCaughtUp);

        await GrantAsync(database, "read:t", "read:u");
        List<RowChange> changes = await ada.DrainAsync();

        Assert.Equal([RowChangeKind.Insert, RowChangeKind.Commit], changes.Select(static change => change.Kind));
        Assert.Equal(4_400_000, changes[0].After![0].Bytes.Length);
    }

    [Fact]
    public async Task A_revocation_in_the_middle_of_a_row_ends_the_stream_at_the_last_commit()
    {
        await using TestDatabase database = await OpenAsync();
        await GrantAsync(database, "read:t", "read:u");
        await using ChangeSubscription ada = await SubscribeAsync(database);
        await database.WriteAsync("INSERT INTO u VALUES (zeroblob(400000)); INSERT INTO t VALUES (1)");
        Assert.Empty(await ada.PageAsync());

        await GrantAsync(database, "read:t");

        Assert.Equal(ChangeStreamError.Forbidden, await ada.ErrorAsync());
        await using ChangeSubscription again = database.Subscribe(
            new ChangeStreamOptions { User = "ada", From = ada.Position }
        );
        Assert.Equal("Insert t 1; Commit", await again.TextAsync());
    }

    [Fact]
    public async Task Deleting_on_a_full_disk_frees_pages_instead_of_retaining_the_rows()
    {
        await using TestDatabase database = await OpenAsync();
        await database.WriteAsync("INSERT INTO t VALUES (zeroblob(200000)), (1)");
        await using TestDatabase full = await TestDatabase.OpenAsync(static options =>
            options with
            {
                FreeBytes = static () => 8 << 20,
            }
        );
        await full.RestoreAsync(await database.ImageAsync(), database.Index);
        await using ChangeSubscription all = await full.SubscribeAsync();
        Assert.True(full.Machine.IsDiskFull);

        await full.WriteAsync("DELETE FROM t WHERE a=1");
        await full.WriteAsync("DELETE FROM t");

        Assert.Equal("Delete t 1; Commit; Reset; Commit", await all.TextAsync());
        string free = await full.RowsAsync("PRAGMA freelist_count");
        Assert.InRange(int.Parse(free, System.Globalization.CultureInfo.InvariantCulture), 40, 60);
    }

    [Fact]
    public void A_waiter_with_very_many_tables_has_one_key()
    {
        var notifier = new ChangeNotifier();
        ChangeWaiter waiter = notifier.Register([.. Enumerable.Range(0, 1000).Select(BitConverter.GetBytes)]);

        notifier.Stage(BitConverter.GetBytes(999), position: 1);
        notifier.Commit();

        Assert.Single(waiter.Keys);
        Assert.True(waiter.Woken.Task.IsCompleted);
    }

    private static async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await ChangeTesting.OpenAsync();
        await database.WriteAsync(Tables);
        return database;
    }

    private static async Task<ChangeSubscription> SubscribeAsync(TestDatabase database, bool includesRows = false)
    {
        ChangeSubscription subscription = database.Subscribe(
            new ChangeStreamOptions { User = "ada", IncludeRows = includesRows }
        );
        await subscription.DrainAsync();
        return subscription;
    }

    private static async Task GrantAsync(TestDatabase database, params string[] permissions)
    {
        AccountRights rights = permissions.Aggregate(AccountRights.None, static (held, permission) =>
            held.Change(permission, isGranted: true)!
        );
        var change = new AccountChange.Put(database.Machine.Accounts.Revision, "ada", rights, Verifier.OfSecret("x"));
        Assert.Null((await SnapshotTests.ExecuteAloneAsync(database, SqlWire.Encode(change))).Refusal);
    }
}
