using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore;

/// <summary>Manages the migrations history and the lock that admits one migrator at a time.</summary>
internal sealed class GraftHistoryRepository(HistoryRepositoryDependencies dependencies)
    : HistoryRepository(dependencies)
{
    public override LockReleaseBehavior LockReleaseBehavior => LockReleaseBehavior.Explicit;

    protected override string ExistsSql =>
        $"""
            SELECT COUNT(*) FROM "sqlite_master" WHERE "type" = 'table' AND "name" = {Literal(TableName)};
            """;

    public override string GetCreateIfNotExistsScript() =>
        GetCreateScript().Replace("CREATE TABLE ", "CREATE TABLE IF NOT EXISTS ", StringComparison.Ordinal);

    public override string GetBeginIfNotExistsScript(string migrationId) => throw IdempotentScriptsNotSupported();

    public override string GetBeginIfExistsScript(string migrationId) => throw IdempotentScriptsNotSupported();

    public override string GetEndIfScript() => throw IdempotentScriptsNotSupported();

    public override IMigrationsDatabaseLock AcquireDatabaseLock()
    {
        Dependencies.MigrationsLogger.AcquiringMigrationLock();
        return MigrationLock.Acquire(this, ((GraftRelationalConnection)Dependencies.Connection).CreateSeparate());
    }

    public override async Task<IMigrationsDatabaseLock> AcquireDatabaseLockAsync(
        CancellationToken cancellationToken = default
    )
    {
        CallerContext.Leave();
        Dependencies.MigrationsLogger.AcquiringMigrationLock();
        return await MigrationLock.AcquireAsync(
            this,
            ((GraftRelationalConnection)Dependencies.Connection).CreateSeparate(),
            cancellationToken
        );
    }

    protected override bool InterpretExistsResult(object? value) => value is long and not 0;

    private static NotSupportedException IdempotentScriptsNotSupported() =>
        new(
            "Idempotent migration scripts are not supported, because SQLite has no IF statement. Use 'dotnet ef "
                + "database update' or a migration bundle ('dotnet ef migrations bundle'), which apply only the "
                + "pending migrations."
        );

    private string Literal(string text) =>
        Dependencies.TypeMappingSource.GetMapping(typeof(string)).GenerateSqlLiteral(text);
}
