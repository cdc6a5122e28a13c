using System.Transactions;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;
using Graft.Tests.Support;
using Graft.TestServer;
using ConnectionState = System.Data.ConnectionState;

namespace Graft.Data.Tests;

/// <summary>Tests <c>Database=NAME</c>, and the connections and pools of a name that is reused.</summary>
public sealed class NamedDatabaseTests(NamedDatabaseTests.OwnServer fixture)
    : IClassFixture<NamedDatabaseTests.OwnServer>
{
    private const string CountTables = "SELECT count(*) FROM sqlite_master WHERE name = 't'";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private GraftTestServer Server => fixture.Server;

    [Fact]
    public async Task A_name_selects_its_own_database_once_that_exists()
    {
        await using var named = new GraftConnection($"{Server.ConnectionString};Database=Late");
        await using GraftConnection usual = Open($"{Server.ConnectionString};Database=main");

        GraftSqlException missing = Assert.Throws<GraftSqlException>(named.Open);
        await Server.CreateDatabaseAsync("late", Cancellation);
        await named.OpenAsync(Cancellation);
        named.Run("CREATE TABLE t(a)");

        Assert.Equal((true, false, 14), (missing.IsDatabaseNotFound, missing.IsTransient, missing.SqliteErrorCode));
        Assert.Equal(("Late", 1L, 0L), (named.Database, named.Ask(CountTables), usual.Ask(CountTables)));
        Assert.Throws<ArgumentException>(static () => new GraftConnection("Host=a;Database=a/b"));
    }

    [Fact]
    public void A_node_without_named_databases_does_not_serve_its_default_one() =>
        DataWorld.Play(static async world =>
        {
            GraftSqlException failed = await Assert.ThrowsAsync<GraftSqlException>(async () =>
                await world.Connect("Database=shop").OpenConnectionAsync(CancellationToken.None)
            );

            Assert.True(failed.IsDatabaseNotFound, failed.Message);
        });

    [Theory]
    [InlineData("used-read", "SELECT 1")]
    [InlineData("used-write", "CREATE TABLE t(a)")]
    public async Task A_used_connection_breaks_instead_of_reaching_a_new_database_of_its_name(string name, string sql)
    {
        await using GraftConnection connection = Open(await Server.CreateDatabaseAsync(name, Cancellation));
        connection.Run("CREATE TABLE t(a)");

        await RecreateAsync(name);
        GraftSqlException failed = Assert.Throws<GraftSqlException>(() => connection.Run(sql));
        ConnectionState state = connection.State;
        await connection.OpenAsync(Cancellation);

        Assert.True(failed.IsDatabaseNotFound, failed.Message);
        Assert.Equal((ConnectionState.Broken, 0L), (state, connection.Ask(CountTables)));
    }

    [Theory]
    [InlineData("new-read", "SELECT 1")]
    [InlineData("new-write", "CREATE TABLE u(a)")]
    [InlineData("new-begin", "BEGIN IMMEDIATE")]
    public async Task The_first_command_from_an_outdated_pool_reaches_the_new_database(string name, string sql)
    {
        string text = $"{await Server.CreateDatabaseAsync(name, Cancellation)};Consistency=Session";
        await using GraftConnection old = Open(text);
        old.Run("CREATE TABLE t(a)");
        await using GraftConnection unused = Open(text);

        await RecreateAsync(name);
        unused.Run(sql);

        Assert.Equal(0L, unused.Ask(CountTables));
    }

    [Fact]
    public async Task A_transaction_scope_refuses_a_second_database()
    {
        string named = await Server.CreateDatabaseAsync("scoped", Cancellation);
        using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
        await using GraftConnection first = Open(Server.ConnectionString);

        Assert.Throws<NotSupportedException>(() => Open(named));
    }

    [Fact]
    public async Task An_idle_pool_closes_its_client_and_keeps_session_consistency()
    {
        var time = new VirtualTime();
        string text = await Server.CreateDatabaseAsync("idle", Cancellation);
        await using var source = new ClusterSource(new GraftConnectionStringBuilder(text), time);
        Cluster first = await source.ConnectAsync(Cancellation);
        await first.WriteAsync(
            new SqlRequest([new SqlStatement("CREATE TABLE t(a)")]),
            HangLimit.Duration,
            Cancellation
        );

        Tick();
        Tick();
        Assert.True(first.TryUse());
        await first.LeaveAsync();
        await first.LeaveAsync();
        Tick();
        Cluster second = await source.ConnectAsync(Cancellation);
        await second.LeaveAsync();

        Assert.False(first.TryUse());
        Assert.NotEqual(0UL, second.LastWrite.Value);

        void Tick() => time.MoveToNext().ForEach(static timer => timer());
    }

    [Fact]
    public async Task A_transaction_scope_on_an_outdated_pool_reaches_the_new_database()
    {
        string text = await Server.CreateDatabaseAsync("rescoped", Cancellation);
        await using GraftConnection old = Open(text);
        old.Run("CREATE TABLE t(a)");

        await RecreateAsync("rescoped");
        using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
        await using GraftConnection enlisted = Open(text);

        Assert.Equal(0L, enlisted.Ask(CountTables));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_databases_own_account_cannot_drop_it_and_its_pool_follows_the_name()
    {
        string secret = Path.GetTempFileName();
        await File.WriteAllTextAsync(secret, $"{Guid.NewGuid():N}{Guid.NewGuid():N}", Cancellation);
        try
        {
            var options = new GraftTestServerOptions { Configure = server => server.SecretFile = secret };
            await using GraftTestServer server = await GraftTestServer.StartAsync(options, Cancellation);
            string text = await CreateWithAccountAsync(server);
            await using GraftConnection connection = Open(text);
            await using var stranger = new GraftConnection($"{text};Database=other");
            NamedDatabase database = connection.FindNamedDatabase(null)!;

            GraftSqlException denied = await Assert.ThrowsAsync<GraftSqlException>(() =>
                database.DropAsync(Cancellation)
            );
            GraftSqlException unknown = await Assert.ThrowsAsync<GraftSqlException>(() =>
                stranger.FindNamedDatabase(null)!.ExistsAsync(Cancellation)
            );
            await server.DropDatabaseAsync("tenant", Cancellation);
            await CreateWithAccountAsync(server);

            Assert.Equal((23, 23), (denied.SqliteErrorCode, unknown.SqliteErrorCode));
            Assert.Equal(1L, connection.Ask("SELECT 1"));
        }
        finally
        {
            File.Delete(secret);
        }
    }

    private static async Task<string> CreateWithAccountAsync(GraftTestServer server)
    {
        string text = await server.CreateDatabaseAsync("tenant", Cancellation);
        var account = new AccountChange.Put(
            0,
            "app",
            AccountRights.None with
            {
                Everywhere = TableAccess.Full,
            },
            Verifier.OfPassword("a password")
        );
        GraftNode node = server.Server.Node;
        await node.Group(node.NamedGroups.Find("tenant")!.Id)
            .WriteAsync(SqlWire.Encode(account), new WriteOptions { Timeout = HangLimit.Duration }, Cancellation);
        return $"{text};Username=app;Password=a password";
    }

    private static GraftConnection Open(string text)
    {
        var connection = new GraftConnection(text);
        connection.Open();
        return connection;
    }

    private async Task RecreateAsync(string name)
    {
        await Server.DropDatabaseAsync(name, Cancellation);
        await Server.CreateDatabaseAsync(name, Cancellation);
    }

    /// <summary>A server whose default database stays empty.</summary>
    public sealed class OwnServer : IAsyncLifetime
    {
        internal GraftTestServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Server = await GraftTestServer.StartAsync(null, Cancellation);

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }
}
