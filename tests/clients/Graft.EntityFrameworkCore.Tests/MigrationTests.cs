using Graft.Data;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Each migration is atomic, and a killed migrator does not block the next one.</summary>
public sealed class MigrationTests(SharedServer server)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Rebuilding_a_table_keeps_the_rows_that_reference_it()
    {
        await using Library library = Open<Library>();
        await library.Database.EnsureDeletedAsync(Cancellation);
        await library.Database.MigrateAsync(Tables.Id, Cancellation);
        await library.Database.ExecuteSqlAsync(
            $"INSERT INTO Authors VALUES (1, 'ann', NULL); INSERT INTO Books VALUES (1, 1), (2, 1)",
            Cancellation
        );

        await library.Database.MigrateAsync(Anew.Id, Cancellation);

        Assert.Equal(2, await CountAsync(library, "SELECT count(*) AS Value FROM Books"));
        Assert.Equal([Tables.Id, Anew.Id], await library.Database.GetAppliedMigrationsAsync(Cancellation));
        await Assert.ThrowsAsync<GraftSqlException>(() =>
            library.Database.ExecuteSqlAsync($"INSERT INTO Authors (Id, Name) VALUES (2, 'ann')", Cancellation)
        );
        Assert.Equal(0, await CountAsync(library, "SELECT count(*) AS Value FROM __EFMigrationsLock"));
    }

    [Fact]
    public async Task Changes_that_SQLite_supports_are_made_in_place()
    {
        await using Library library = Open<Library>();
        await library.Database.EnsureDeletedAsync(Cancellation);
        await library.Database.MigrateAsync(Anew.Id, Cancellation);
        await library.Database.ExecuteSqlAsync(
            $"""
            INSERT INTO Authors (Id, Name, Born) VALUES (1, 'ann', NULL), (2, 'bob', 1950);
            INSERT INTO Books VALUES (1, 1);
            """,
            Cancellation
        );
        string script = library.GetService<IMigrator>().GenerateScript(Anew.Id, Altered.Id);

        await library.Database.MigrateAsync(Cancellation);

        Assert.DoesNotContain("ef_temp", script, StringComparison.Ordinal);
        Assert.Equal(1900, await CountAsync(library, "SELECT Born AS Value FROM Authors WHERE Id = 1"));
        foreach (
            string refused in (string[])
                [
                    "INSERT INTO Authors (Name, Born) VALUES ('', 1)",
                    "INSERT INTO Authors (Name) VALUES ('cid')",
                    "UPDATE Books SET EditorId = 7",
                ]
        )
        {
            await Assert.ThrowsAsync<GraftSqlException>(() =>
                library.Database.ExecuteSqlRawAsync(refused, Cancellation)
            );
        }

        await library.Database.ExecuteSqlAsync(
            $"UPDATE Books SET EditorId = 2; DELETE FROM Authors WHERE Id = 2",
            Cancellation
        );
        Assert.Equal(1, await CountAsync(library, "SELECT count(*) AS Value FROM Books WHERE EditorId IS NULL"));

        await library.Database.MigrateAsync("0", Cancellation);
        Assert.Empty(await library.Database.GetAppliedMigrationsAsync(Cancellation));
    }

    [Fact]
    public async Task A_column_is_dropped_and_a_required_key_added_without_a_copy_of_the_table()
    {
        await using Boxes boxes = Open<Boxes>();
        await boxes.Database.EnsureDeletedAsync(Cancellation);
        await boxes.Database.MigrateAsync(Colored.Id, Cancellation);
        await boxes.Database.ExecuteSqlAsync(
            $"""
            INSERT INTO Boxes VALUES (1); INSERT INTO Things VALUES (1, 'cup', 'red'), (2, 'jug', 'blue');
            CREATE INDEX own ON Things(lower(Name));
            """,
            Cancellation
        );
        string script = boxes.GetService<IMigrator>().GenerateScript(Colored.Id, Boxed.Id);

        await boxes.Database.MigrateAsync(Cancellation);

        Assert.DoesNotContain("ef_temp", script, StringComparison.Ordinal);
        Assert.Equal(3, await CountAsync(boxes, "SELECT count(*) AS Value FROM pragma_table_info('Things')"));
        Assert.Equal(1, await CountAsync(boxes, "SELECT count(*) AS Value FROM sqlite_master WHERE name = 'own'"));
        await Assert.ThrowsAsync<GraftSqlException>(() =>
            boxes.Database.ExecuteSqlAsync($"INSERT INTO Things VALUES (3, 'pot', 7)", Cancellation)
        );
        await boxes.Database.ExecuteSqlAsync($"DELETE FROM Boxes", Cancellation);
        Assert.Equal(0, await CountAsync(boxes, "SELECT count(*) AS Value FROM Things"));
    }

    [Fact]
    public void SQL_in_a_migration_can_read_a_column_dropped_earlier_in_it()
    {
        using Boxes boxes = Open<Boxes>();
        var migration = new MigrationBuilder(boxes.Database.ProviderName);
        migration.DropColumn("Color", "Things");
        migration.Sql("INSERT INTO Colors SELECT Color FROM Things;");

        IReadOnlyList<MigrationCommand> commands = boxes
            .GetService<IMigrationsSqlGenerator>()
            .Generate(migration.Operations, boxes.GetService<IDesignTimeModel>().Model);

        string sql = string.Concat(commands.Select(static command => command.CommandText));
        Assert.DoesNotContain("DROP COLUMN", sql, StringComparison.Ordinal);
        int read = sql.IndexOf("INTO Colors", StringComparison.Ordinal);
        Assert.InRange(read, 0, sql.IndexOf("DROP TABLE", StringComparison.Ordinal));
    }

    [Fact]
    public void A_migration_that_fails_leaves_nothing_behind()
    {
        using Ruin ruin = Open<Ruin>();
        ruin.Database.EnsureDeleted();

        GraftSqlException thrown = Assert.Throws<GraftSqlException>(() => ruin.Database.Migrate());

        Assert.Contains("no such table: missing", thrown.Message, StringComparison.Ordinal);
        Assert.Equal(
            0,
            ruin.Database.SqlQuery<int>($"SELECT count(*) AS Value FROM sqlite_master WHERE name = 'half'").Single()
        );
        Assert.Equal(0, ruin.Database.SqlQuery<int>($"SELECT count(*) AS Value FROM __EFMigrationsLock").Single());
    }

    [Fact]
    public async Task The_lock_of_a_killed_migrator_passes_to_the_next_one()
    {
        await using Library library = Open<Library>();
        await library.Database.EnsureDeletedAsync(Cancellation);
        IHistoryRepository history = library.GetService<IHistoryRepository>();
        IMigrationsDatabaseLock killed = await history.AcquireDatabaseLockAsync(Cancellation);
        await using GraftConnection other = new(server.ConnectionString);
        await other.OpenAsync(Cancellation);
        Assert.Null(await MigrationLock.TryTakeAsync(other, Cancellation));

        // Simulate a lock that has not been renewed for that long.
        await library.Database.ExecuteSqlAsync(
            $"UPDATE __EFMigrationsLock SET Timestamp = datetime(Timestamp, '-32 seconds')",
            Cancellation
        );
        string? taken = await MigrationLock.TryTakeAsync(other, Cancellation);

        Assert.NotNull(taken);
        await killed.DisposeAsync();
        Assert.Null(await MigrationLock.TryTakeAsync(other, Cancellation));
    }

    [Fact]
    public async Task Two_migrators_at_once_migrate_once()
    {
        await using Library one = Open<Library>();
        await using Library two = Open<Library>();
        await one.Database.EnsureDeletedAsync(Cancellation);

        await Task.WhenAll(one.Database.MigrateAsync(Cancellation), two.Database.MigrateAsync(Cancellation));

        Assert.Equal([Tables.Id, Anew.Id, Altered.Id], await one.Database.GetAppliedMigrationsAsync(Cancellation));
    }

    [Fact]
    public void A_script_switches_foreign_keys_off_before_its_transaction()
    {
        using Library library = Open<Library>();

        string script = library.GetService<IMigrator>().GenerateScript(Tables.Id, Anew.Id);

        Assert.StartsWith("PRAGMA foreign_keys = 0;", script, StringComparison.Ordinal);
        Assert.Single(script.Split("BEGIN TRANSACTION;")[1..]);
    }

    private static Task<int> CountAsync(DbContext context, string sql) =>
        context.Database.SqlQueryRaw<int>(sql).SingleAsync(Cancellation);

    private T Open<T>()
        where T : DbContext
    {
        DbContextOptions<T> options = new DbContextOptionsBuilder<T>().UseGraft(server.ConnectionString).Options;
        return (T)Activator.CreateInstance(typeof(T), options)!;
    }
}
