using System.Data.Common;
using System.Text;
using Graft.Client;
using Graft.Data;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// Creates and deletes the database. The default database always exists, so only its tables are created and dropped.
/// </summary>
internal sealed class GraftDatabaseCreator(
    RelationalDatabaseCreatorDependencies dependencies,
    IRawSqlCommandBuilder commands
) : RelationalDatabaseCreator(dependencies)
{
    private const string CountTables = """
        SELECT COUNT(*) FROM "sqlite_master"
        WHERE "type" = 'table' AND "name" NOT LIKE 'sqlite~_%' ESCAPE '~' AND "name" NOT LIKE '~_graft~_%' ESCAPE '~';
        """;

    // Views come first, then virtual tables, which drop their own shadow tables.
    private const string ListTables = """
        SELECT "type" = 'view', "name" FROM temp.pragma_table_list
        WHERE "schema" = 'main' AND "type" IN ('view', 'virtual', 'table')
            AND "name" NOT LIKE 'sqlite~_%' ESCAPE '~' AND "name" NOT LIKE '~_graft~_%' ESCAPE '~'
        ORDER BY "type" = 'table', "type" = 'virtual', "name";
        """;

    private RelationalCommandParameterObject Parameters =>
        new(
            Dependencies.Connection,
            null,
            null,
            Dependencies.CurrentContext.Context,
            Dependencies.CommandLogger,
            CommandSource.Migrations
        );

    /// <summary>
    /// Checks that the database responds. Health checks call this, so a failure is not logged as a command error.
    /// </summary>
    public override bool Exists()
    {
        if (FindNamed() is { } named)
        {
            return SyncOverAsync.Wait(() => named.ExistsAsync(CancellationToken.None));
        }

        Dependencies.Connection.Open(errorsExpected: true);
        try
        {
            using DbCommand command = CreatePing();
            command.ExecuteScalar();
            return true;
        }
        finally
        {
            Dependencies.Connection.Close();
        }
    }

    /// <inheritdoc cref="Exists"/>
    public override async Task<bool> ExistsAsync(CancellationToken cancellationToken = default)
    {
        CallerContext.Leave();
        if (FindNamed() is { } named)
        {
            return await named.ExistsAsync(cancellationToken);
        }

        await Dependencies.Connection.OpenAsync(cancellationToken, errorsExpected: true);
        try
        {
            await using DbCommand command = CreatePing();
            await command.ExecuteScalarAsync(cancellationToken);
            return true;
        }
        finally
        {
            await Dependencies.Connection.CloseAsync();
        }
    }

    /// <summary>Creates a named database. Accepts a concurrent creation, because no lock is held yet.</summary>
    public override void Create() => SyncOverAsync.Wait(() => CreateAsync(CancellationToken.None));

    /// <inheritdoc cref="Create"/>
    public override Task CreateAsync(CancellationToken cancellationToken = default) =>
        FindNamed()?.CreateAsync(cancellationToken) ?? Task.CompletedTask;

    public override bool HasTables() => (long)commands.Build(CountTables).ExecuteScalar(Parameters)! != 0;

    public override async Task<bool> HasTablesAsync(CancellationToken cancellationToken = default)
    {
        CallerContext.Leave();
        return (long)(await commands.Build(CountTables).ExecuteScalarAsync(Parameters, cancellationToken))! != 0;
    }

    /// <summary>
    /// Creates the tables if there are none. Safe to call from several application instances concurrently.
    /// </summary>
    public override bool EnsureCreated()
    {
        try
        {
            return base.EnsureCreated();
        }
        catch (GraftSqlException exception) when (IsAlreadyExists(exception) && HasTables())
        {
            return base.EnsureCreated();
        }
    }

    /// <inheritdoc cref="EnsureCreated"/>
    public override async Task<bool> EnsureCreatedAsync(CancellationToken cancellationToken = default)
    {
        CallerContext.Leave();
        try
        {
            return await base.EnsureCreatedAsync(cancellationToken);
        }
        catch (GraftSqlException exception) when (IsAlreadyExists(exception))
        {
            if (await HasTablesAsync(cancellationToken))
            {
                return await base.EnsureCreatedAsync(cancellationToken);
            }

            throw;
        }
    }

    /// <summary>Drops a named database, or all tables of the default one. Returns false if there were none.</summary>
    public override bool EnsureDeleted()
    {
        if (FindNamed() is { } named)
        {
            return Drop(named);
        }

        bool hadTables = HasTables();
        Delete();
        return hadTables;
    }

    /// <inheritdoc cref="EnsureDeleted"/>
    public override async Task<bool> EnsureDeletedAsync(CancellationToken cancellationToken = default)
    {
        CallerContext.Leave();
        if (FindNamed() is { } named)
        {
            return await DropAsync(named, cancellationToken);
        }

        bool hadTables = await HasTablesAsync(cancellationToken);
        await DeleteAsync(cancellationToken);
        return hadTables;
    }

    public override void Delete()
    {
        if (FindNamed() is { } named)
        {
            Drop(named);
            return;
        }

        var drops = new StringBuilder();
        using (RelationalDataReader found = commands.Build(ListTables).ExecuteReader(Parameters))
        {
            while (found.Read())
            {
                AppendDrop(drops, found.DbDataReader);
            }
        }

        if (drops.Length > 0)
        {
            Dependencies.Connection.Open();
            try
            {
                CreateDrop(drops).ExecuteNonQuery(Parameters);
            }
            catch
            {
                ForeignKeySwitch.TurnOn(Dependencies.Connection);
                throw;
            }
            finally
            {
                Dependencies.Connection.Close();
            }
        }
    }

    public override async Task DeleteAsync(CancellationToken cancellationToken = default)
    {
        CallerContext.Leave();
        if (FindNamed() is { } named)
        {
            await DropAsync(named, cancellationToken);
            return;
        }

        var drops = new StringBuilder();
        await using (
            RelationalDataReader found = await commands
                .Build(ListTables)
                .ExecuteReaderAsync(Parameters, cancellationToken)
        )
        {
            while (await found.ReadAsync(cancellationToken))
            {
                AppendDrop(drops, found.DbDataReader);
            }
        }

        if (drops.Length > 0)
        {
            await Dependencies.Connection.OpenAsync(cancellationToken);
            try
            {
                await CreateDrop(drops).ExecuteNonQueryAsync(Parameters, cancellationToken);
            }
            catch
            {
                ForeignKeySwitch.TurnOn(Dependencies.Connection);
                throw;
            }
            finally
            {
                await Dependencies.Connection.CloseAsync();
            }
        }
    }

    // Match the message, because SQLite has no specific result code for a table that already exists.
    private static bool IsAlreadyExists(GraftSqlException exception) =>
        exception.Message.Contains("already exists", StringComparison.Ordinal);

    private NamedDatabase? FindNamed()
    {
        // A profiler may have wrapped the connection.
        DbConnection connection = Dependencies.Connection.DbConnection;
        using GraftConnection? copy = connection is GraftConnection ? null : new(connection.ConnectionString);
        return (copy ?? (GraftConnection)connection).FindNamedDatabase(Dependencies.Connection.CommandTimeout);
    }

    private bool Drop(NamedDatabase named)
    {
        bool existed = SyncOverAsync.Wait(() => named.DropAsync(CancellationToken.None));

        // A connection that the application keeps open would stay bound to the dropped database.
        Dependencies.Connection.DbConnection.Close();
        return existed;
    }

    private async Task<bool> DropAsync(NamedDatabase named, CancellationToken cancellationToken)
    {
        bool existed = await named.DropAsync(cancellationToken);
        await Dependencies.Connection.DbConnection.CloseAsync();
        return existed;
    }

    private void AppendDrop(StringBuilder drops, DbDataReader table) =>
        drops
            .Append(table.GetInt64(0) != 0 ? "DROP VIEW IF EXISTS " : "DROP TABLE IF EXISTS ")
            .Append(Dependencies.SqlGenerationHelper.DelimitIdentifier(table.GetString(1)))
            .AppendLine(Dependencies.SqlGenerationHelper.StatementTerminator);

    private IRelationalCommand CreateDrop(StringBuilder drops) =>
        commands.Build($"{ForeignKeySwitch.Off}{Environment.NewLine}{drops}{ForeignKeySwitch.On}");

    private DbCommand CreatePing()
    {
        DbCommand command = Dependencies.Connection.DbConnection.CreateCommand();
        command.CommandText = "SELECT 1;";
        command.Transaction = Dependencies.Connection.CurrentTransaction?.GetDbTransaction();
        command.CommandTimeout = Dependencies.Connection.CommandTimeout ?? command.CommandTimeout;
        return command;
    }
}
