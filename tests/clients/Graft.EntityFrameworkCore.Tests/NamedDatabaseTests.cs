using Graft.Data;
using Graft.Network;
using Graft.Server;
using Graft.Storage;
using Graft.Testing;
using Microsoft.EntityFrameworkCore;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>EF Core creates and drops a named database itself.</summary>
public sealed class NamedDatabaseTests(SharedServer server) : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-named-");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_database_that_EF_Core_creates_has_the_default_size_limit()
    {
        await using GraftServer own = await StartAsync("a", null);
        using var http = new HttpClient { Timeout = HangLimit.Duration };
        using var body = new StringContent("""{"default_max_size":"1MiB"}""");
        using HttpResponseMessage set = await http.PostAsync(
            new Uri($"http://{own.Address}/api/v1/settings"),
            body,
            Cancellation
        );
        await using var source = new GraftDataSource($"Host={own.Address};Database=app;Default Timeout=240");
        await using Library library = Open(source);

        await library.Database.EnsureCreatedAsync(Cancellation);

        GraftSqlException full = await Assert.ThrowsAsync<GraftSqlException>(() =>
            library.Database.ExecuteSqlAsync($"CREATE TABLE large AS SELECT zeroblob(3000000)", Cancellation)
        );
        Assert.Contains("max-size of 1 MB", full.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void EnsureCreated_and_EnsureDeleted_act_on_the_named_database_only()
    {
        using Shop usual = server.CreateShop();
        using var source = new GraftDataSource($"{server.ConnectionString};Database=ensured");
        using Library library = Open(source);

        Assert.False(library.Database.EnsureDeleted());
        Assert.True(library.Database.EnsureCreated());
        library.Database.OpenConnection();
        Assert.False(library.Database.EnsureCreated());
        Assert.True(library.Database.EnsureDeleted());
        Assert.False(library.Database.CanConnect());
        Assert.True(library.Database.EnsureCreated());
        Assert.False(usual.Database.EnsureCreated());
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Instances_that_start_together_all_migrate_one_new_database()
    {
        string text = $"{server.ConnectionString};Database=raced";

        await Task.WhenAll(
            Enumerable
                .Range(1, 3)
                .Select(async id =>
                {
                    await using var library = new Library(
                        new DbContextOptionsBuilder<Library>().UseGraft(text).Options
                    );
                    await library.Database.MigrateAsync(Tables.Id, Cancellation);
                    await library.Database.ExecuteSqlAsync(
                        $"INSERT INTO Authors VALUES ({id}, 'ann', 1)",
                        Cancellation
                    );
                })
        );

        await using var source = new GraftDataSource(text);
        Assert.Equal(3, await CountAsync(source));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_migration_lock_follows_a_changed_connection_string()
    {
        await using var library = new Library(
            new DbContextOptionsBuilder<Library>().UseGraft($"{server.ConnectionString};Database=absent").Options
        );
        Assert.Equal("absent", library.Database.GetDbConnection().Database);

        library.Database.SetConnectionString($"{server.ConnectionString};Database=switched");
        await library.Database.MigrateAsync(Tables.Id, Cancellation);

        Assert.NotEmpty(await library.Database.GetAppliedMigrationsAsync(Cancellation));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Two_pools_alternate_EnsureDeleted_and_Migrate_while_a_node_is_down()
    {
        await using GraftServer first = await StartAsync("a", null);
        await using GraftServer second = await StartAsync("b", first);
        string text;
        await using (GraftServer down = await StartAsync("c", first))
        {
            await Poll.UntilAsync(() => first.Node.Group().Members.Quorum.Incoming.Voters == 3);
            text = $"Host={down.Address},{second.Address},{first.Address};Database=app;Default Timeout=240";
        }

        await using var one = new GraftDataSource(text);
        await using var other = new GraftDataSource(text);
        for (int round = 0; round < TestTier.Size(4, 4, 50); round++)
        {
            await using Library library = Open(round % 2 == 0 ? one : other);

            Assert.Equal(round > 0, await library.Database.EnsureDeletedAsync(Cancellation));
            await library.Database.MigrateAsync(Cancellation);
            await library.Database.ExecuteSqlAsync($"INSERT INTO Authors (Name, Born) VALUES ('ann', 1)", Cancellation);

            // Only one pool reads, so that the other is outdated when it next deletes the database.
            Assert.Equal(1, await CountAsync(one));
        }
    }

    private static Library Open(GraftDataSource source) =>
        new(new DbContextOptionsBuilder<Library>().UseGraft(source).Options);

    private static async Task<long> CountAsync(GraftDataSource source)
    {
        await using Library library = Open(source);
        return await library
            .Database.SqlQuery<long>($"SELECT count(*) AS Value FROM Authors")
            .SingleAsync(Cancellation);
    }

    private Task<GraftServer> StartAsync(string name, GraftServer? member)
    {
        var options = new ServerOptions
        {
            DataDirectory = _directory.CreateSubdirectory(name).FullName,
            Disk = new MemoryDisk(),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = member is null,
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };
        if (member is not null)
        {
            options.Join.Add(member.Address);
        }

        return GraftServer.StartAsync(options, new ServerParts { Time = SlowClock.WithoutStalls }, Cancellation);
    }
}
