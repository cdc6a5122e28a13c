using System.Data;
using System.Data.Common;
using System.Net;
using System.Net.Sockets;
using Graft.Network;
using Graft.TestServer;
using Microsoft.Data.Sqlite;

namespace Graft.Data.Tests;

public sealed class ConnectionTests(SharedServer server)
{
    [Theory]
    [InlineData(
        "Data Source=app.db",
        "'data source' is specific to Microsoft.Data.Sqlite and is not supported. Specify the cluster's nodes"
    )]
    [InlineData(
        "Host=a;Colour=red",
        "Connection string keyword 'colour' is not supported. Supported keywords: Host, Username"
    )]
    [InlineData("Host=a b", "Invalid value 'a b' for connection string keyword 'Host'. Expected: addresses")]
    [InlineData("Host=a;Consistency=some", "Expected: Linearizable, Lease, Bounded, Session, Local.")]
    [InlineData("Host=a;Default Timeout=soon", "Expected: a whole number of seconds, or 0 for no limit.")]
    public void An_invalid_connection_string_is_rejected_with_a_reason(string text, string message)
    {
        var wrong = Assert.Throws<ArgumentException>(() => new GraftConnection(text));

        Assert.Contains(message, wrong.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_connection_string_is_read_and_written()
    {
        var builder = new GraftConnectionStringBuilder(
            "server=a, [::1]:7000; uid=ada; pwd=secret; consistency=bounded; maxstaleness=0.5; foreign keys=no"
        );

        Assert.Equal(
            ("ada", "secret", GraftConsistency.Bounded, TimeSpan.FromSeconds(0.5), false, 30),
            (
                builder.Username,
                builder.Password,
                builder.Consistency,
                builder.MaxStaleness,
                builder.ForeignKeys,
                builder.DefaultTimeout
            )
        );
        Assert.Equal(
            "Host=\"a, [::1]:7000\";Username=ada;Password=secret;Consistency=bounded;Max Staleness=0.5;Foreign Keys=no",
            builder.ConnectionString
        );
        builder.MaxStaleness = TimeSpan.FromSeconds(2);
        builder.ForeignKeys = null;
        Assert.EndsWith("Consistency=bounded;Max Staleness=2", builder.ConnectionString, StringComparison.Ordinal);
    }

    /// <summary>Applications written for other databases also set Pooling=False.</summary>
    [Fact]
    public async Task Connections_without_pooling_share_only_the_index_of_the_last_write()
    {
        var settings = new GraftConnectionStringBuilder($"{server.ConnectionString};Pooling=False");
        await using var clusters = new ClusterSource(settings);

        Cluster one = await clusters.ConnectAsync(TestContext.Current.CancellationToken);
        Cluster two = await clusters.ConnectAsync(TestContext.Current.CancellationToken);

        Assert.NotSame(one, two);
        Assert.Same(one.LastWrite, two.LastWrite);
        Assert.False(one.TryUse());
        await one.LeaveAsync();
        await two.LeaveAsync();
        await using var connection = new GraftConnection(settings.ConnectionString);
        await connection.OpenAsync(TestContext.Current.CancellationToken);
        Assert.Equal(1L, await connection.FetchAsync("SELECT 1", TestContext.Current.CancellationToken));
    }

    [Fact]
    public void Closing_a_connection_closes_its_reader_and_rolls_back_its_transaction()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE closes(n)");
        var states = new List<ConnectionState>();
        connection.StateChange += (_, change) => states.Add(change.CurrentState);
        GraftTransaction transaction = connection.BeginTransaction();
        connection.Run("INSERT INTO closes VALUES (1)");
        GraftCommand command = connection.CreateCommand();
        command.CommandText = "SELECT n FROM closes";
        GraftDataReader reader = command.ExecuteReader();

        connection.Close();

        Assert.True(reader.IsClosed);
        Assert.Null(transaction.Connection);
        connection.Open();
        Assert.Equal(0L, connection.Ask("SELECT count(*) FROM closes"));
        Assert.Equal([ConnectionState.Closed, ConnectionState.Open], states);
    }

    [Fact]
    public void Misuse_produces_the_errors_of_Microsoft_Data_Sqlite()
    {
        using SqliteConnection local = LocalSqlite.Open();
        using GraftConnection graft = server.Open();
        Compare("SELECT 1", static command =>
        {
            using DbDataReader reader = command.ExecuteReader();
            return command.ExecuteScalar();
        });
        Compare("SELECT 1", static command =>
        {
            using DbDataReader reader = command.ExecuteReader();
            command.CommandText = "SELECT 2";
            return null;
        });
        Compare("SELECT 1", static command =>
        {
            using DbDataReader reader = command.ExecuteReader();
            return reader.GetInt64(0);
        });
        Compare("SELECT 1", static command =>
        {
            DbDataReader reader = command.ExecuteReader();
            reader.Close();
            return reader.Read();
        });
        Compare("SELECT 1 AS a, 2 AS A", static command =>
        {
            using DbDataReader reader = command.ExecuteReader();
            return (reader.GetOrdinal("a"), reader.GetOrdinal("A"));
        });
        Compare("SELECT 1 AS ab, 2 AS AB", static command =>
        {
            using DbDataReader reader = command.ExecuteReader();
            return reader.GetOrdinal("aB");
        });
        Compare("SELECT 1", static command =>
        {
            using DbTransaction transaction = command.Connection!.BeginTransaction();
            return command.ExecuteScalar();
        });
        Compare("SELECT 1", static command =>
        {
            using DbTransaction transaction = command.Connection!.BeginTransaction();
            return command.Connection.BeginTransaction();
        });
        Compare("SELECT 1", static command =>
        {
            DbTransaction transaction = command.Connection!.BeginTransaction();
            transaction.Commit();
            transaction.Commit();
            return null;
        });
        Compare("SELECT 1", static command => command.CommandType = CommandType.StoredProcedure);
        Compare("SELEC 1", static command => command.ExecuteNonQuery());
        Compare("SELECT * FROM missing", static command => command.ExecuteNonQuery());
        Compare("", static command => command.ExecuteScalar());
        Compare(" -- nothing", static command => command.ExecuteNonQuery());
        Compare("SELECT 1 WHERE 0", static command => command.ExecuteScalar());
        Compare("SELECT NULL", static command => command.ExecuteScalar());

        void Compare(string sql, Func<DbCommand, object?> misuse) =>
            Assert.Equal(Outcome.Of(() => With(local, sql, misuse)), Outcome.Of(() => With(graft, sql, misuse)));
    }

    [Fact]
    public void A_connect_timeout_names_the_unresponsive_address()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var address = (IPEndPoint)listener.LocalEndpoint;
        using var connection = new GraftConnection($"Host={address};Connect Timeout=1");

        var failed = Assert.Throws<GraftSqlException>(connection.Open);

        Assert.Equal((5, true), (failed.SqliteErrorCode, failed.IsTransient));
        Assert.Contains(address.ToString(), failed.Message, StringComparison.Ordinal);
        Assert.Equal(ConnectionState.Closed, connection.State);
    }

    [Fact]
    public async Task A_connection_that_is_cancelled_stays_closed()
    {
        await using var connection = new GraftConnection(server.ConnectionString);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            connection.OpenAsync(new CancellationToken(canceled: true))
        );

        Assert.Equal(ConnectionState.Closed, connection.State);
    }

    [Fact]
    public async Task A_data_source_gives_connections_and_commands()
    {
        await using var source = new GraftDataSource(server.ConnectionString);
        await using DbCommand command = source.CreateCommand("SELECT 1 + 1");
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftConnection connection = await source.OpenConnectionAsync(cancellation);

        Assert.Equal(2L, await command.ExecuteScalarAsync(cancellation));
        Assert.Equal(3L, connection.Ask("SELECT 3"));
        using var copy = new GraftConnection(connection.ConnectionString);
        await copy.OpenAsync(cancellation);
        Assert.Equal(server.ConnectionString, copy.ConnectionString);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_new_connection_detects_a_replaced_cluster()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        var clock = new Clock();
        GraftTestServer first = await GraftTestServer.StartAsync(cancellation: cancellation);
        string address = first.ConnectionString["Host=".Length..];
        await using var source = new ClusterSource(new GraftConnectionStringBuilder(first.ConnectionString), clock);
        Cluster before = await source.ConnectAsync(cancellation);
        await first.DisposeAsync();
        await using GraftTestServer second = await GraftTestServer.StartAsync(
            new GraftTestServerOptions { Configure = options => options.Listen = NodeAddress.Parse(address) },
            cancellation
        );

        clock.Now += TimeSpan.FromMinutes(1).Ticks;
        Cluster after = await source.ConnectAsync(cancellation);

        Assert.NotSame(before, after);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("Linearizable")]
    [InlineData("Lease")]
    [InlineData("Bounded;Max Staleness=0")]
    [InlineData("Session")]
    public void A_connection_reads_what_it_has_written(string consistency)
    {
        using GraftConnection connection = server.Open($"Consistency={consistency}");
        string table = $"reads_{consistency.Split(';')[0]}";
        connection.Run($"CREATE TABLE {table}(n)");

        for (long n = 1; n <= 20; n++)
        {
            connection.Run($"INSERT INTO {table} VALUES (1)");
            Assert.Equal(n, connection.Ask($"SELECT count(*) FROM {table}"));
        }
    }

    [Fact]
    public void Synchronous_calls_work_under_a_blocked_synchronization_context()
    {
        SynchronizationContext? before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new NeverRuns());
        try
        {
            using GraftConnection connection = server.Open("Default Timeout=20");
            Assert.Equal(1L, connection.Ask("SELECT 1"));
            connection.Run("CREATE TABLE waits(n)");
            using GraftTransaction transaction = connection.BeginTransaction();
            connection.Run("INSERT INTO waits VALUES (1)");
            transaction.Commit();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    private static object? With(DbConnection connection, string sql, Func<DbCommand, object?> run)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        return run(command);
    }

    private sealed class Clock : TimeProvider
    {
        internal long Now { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Now;
    }

    // Behaves like a blocked UI thread.
    private sealed class NeverRuns : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) { }
    }
}
