using System.Data.Common;
using Graft.Bench.Http;
using Graft.Data;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Npgsql;

namespace Graft.DataBench;

/// <summary>The benchmark's shop schema and data in one of the databases.</summary>
internal sealed class Shop : IAsyncDisposable
{
    /// <summary>The number of customers. Their ids start at 1.</summary>
    internal const int Customers = 1_000;

    private const int OrdersOfEach = 12;
    private const int LinesOfEach = 3;
    private const int CustomersPerSave = 100;

    private readonly DbDataSource? _source;
    private readonly Func<DbConnection> _connect;
    private readonly PooledDbContextFactory<ShopContext> _contexts;
    private readonly IAsyncDisposable? _server;

    private Shop(
        string name,
        Func<DbConnection> connect,
        Action<DbContextOptionsBuilder> configure,
        DbDataSource? source = null,
        IAsyncDisposable? server = null
    )
    {
        (Name, _connect, _source, _server) = (name, connect, source, server);
        var options = new DbContextOptionsBuilder<ShopContext>();
        configure(options);
        _contexts = new PooledDbContextFactory<ShopContext>(options.Options);
    }

    /// <summary>The database's display name.</summary>
    internal string Name { get; }

    /// <summary>Starts three Graft servers, which sync each commit on at least two nodes.</summary>
    internal static async Task<Shop> OfGraftAsync(string root, CancellationToken stop)
    {
        IHttpCluster cluster = await OwnHttpCluster.StartAsync(root, otherBuild: null, stop);
        var source = new GraftDataSource($"Host={cluster.Leader.Authority}");
        return new Shop(
            "Graft, 3 nodes",
            source.CreateConnection,
            options => options.UseGraft(source),
            source,
            cluster
        );
    }

    /// <summary>Creates a SQLite file that is synced at each commit, like the servers.</summary>
    internal static Shop OfSqlite(string root)
    {
        string text = new SqliteConnectionStringBuilder
        {
            DataSource = Path.Join(root, "local.db"),
            DefaultTimeout = 60,
        }.ToString();
        using (SqliteConnection connection = Open())
        {
            using SqliteCommand command = connection.CreateCommand();
            command.CommandText = "PRAGMA journal_mode=WAL";
            command.ExecuteNonQuery();
        }

        return new Shop("SQLite file", Open, options => options.UseSqlite(text));

        // SQLite syncs the WAL at each commit by default (synchronous=FULL). Pooled connections stay open.
        SqliteConnection Open()
        {
            var connection = new SqliteConnection(text);
            connection.Open();
            return connection;
        }
    }

    /// <summary>Starts a PostgreSQL server with default settings.</summary>
    internal static async Task<Shop> OfPostgresAsync(string programs, string root, CancellationToken stop)
    {
        PostgresServer server = await PostgresServer.StartAsync(programs, Path.Join(root, "postgres"), [], stop);
        NpgsqlDataSource source = NpgsqlDataSource.Create(server.ConnectionString);
        return new Shop("PostgreSQL", source.CreateConnection, options => options.UseNpgsql(source), source, server);
    }

    /// <summary>Returns a connection that is either open or opened on first use.</summary>
    internal DbConnection Connect() => _connect();

    /// <summary>Returns a context from the pool.</summary>
    internal ShopContext CreateContext() => _contexts.CreateDbContext();

    /// <summary>Creates the tables and their initial rows.</summary>
    internal async Task FillAsync(CancellationToken stop)
    {
        await using (ShopContext context = CreateContext())
        {
            await context.Database.EnsureCreatedAsync(stop);
        }

        for (int first = 1; first <= Customers; first += CustomersPerSave)
        {
            await using ShopContext context = CreateContext();
            context.Customers.AddRange(Enumerable.Range(first, CustomersPerSave).Select(NewCustomer));
            await context.SaveChangesAsync(stop);
        }

        // Without statistics, PostgreSQL plans the page query badly until its background process has collected them.
        await using ShopContext last = CreateContext();
        await last.Database.ExecuteSqlRawAsync("ANALYZE", stop);
    }

    public async ValueTask DisposeAsync()
    {
        if (_source is not null)
        {
            await _source.DisposeAsync();
        }

        SqliteConnection.ClearAllPools();
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }
    }

    private static Customer NewCustomer(int id)
    {
        var customer = new Customer
        {
            Id = id,
            Name = $"Customer {id}",
            City = $"City {id % 50}",
        };
        for (int order = 0; order < OrdersOfEach; order++)
        {
            var placed = new Order { PlacedAt = (id * 1_000L) + order, Note = "as usual" };
            for (int line = 1; line <= LinesOfEach; line++)
            {
                placed.Lines.Add(
                    new OrderLine
                    {
                        Article = $"Article {line}",
                        Quantity = line,
                        Cents = 100 * line,
                    }
                );
            }

            customer.Orders.Add(placed);
        }

        return customer;
    }
}
