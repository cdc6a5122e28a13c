using System.Data.Common;
using Graft.Network;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// A lock that admits one migrator at a time. The others wait and then find nothing to do. The lock is a lease, stored
/// as a row that the owner renews, so the lock of a killed migrator expires after <see cref="Lifetime"/>. Even if two
/// migrators run at once, each migration is applied only once, because its history row is unique and part of the same
/// write.
/// </summary>
internal sealed class MigrationLock : IMigrationsDatabaseLock
{
    private const string Table = "__EFMigrationsLock";

    // Uses the cluster's time, so clock skew between migrators does not matter.
    private const string Now = "strftime('%Y-%m-%d %H:%M:%f', 'now')";

    /// <summary>The time after which the lock expires unless renewed.</summary>
    internal static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Renewal = Lifetime / 4;
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);

    // Matches the table that Entity Framework creates for SQLite, because an imported database may already contain that
    // table, even with a row.
    private static readonly string Take = $"""
        CREATE TABLE IF NOT EXISTS "{Table}" (
            "Id" INTEGER NOT NULL CONSTRAINT "PK_{Table}" PRIMARY KEY,
            "Timestamp" TEXT NOT NULL
        );
        INSERT INTO "{Table}" ("Id", "Timestamp") VALUES (1, {Now})
        ON CONFLICT ("Id") DO UPDATE SET "Timestamp" = excluded."Timestamp"
            WHERE ifnull(unixepoch("Timestamp"), 0) < unixepoch('now') - {(int)Lifetime.TotalSeconds}
        RETURNING "Timestamp";
        """;

    private const string Renew = $"""
        UPDATE "{Table}" SET "Timestamp" = {Now} WHERE "Id" = 1 AND "Timestamp" = @since RETURNING "Timestamp";
        """;

    private readonly IHistoryRepository _history;
    private readonly DbConnection _connection;
    private readonly CancellationTokenSource _released = new();
    private readonly Task _renewing;

    // The timestamp in the row, which identifies the owner. A migrator that takes over the lock writes a different one.
    private string _since;

    private MigrationLock(IHistoryRepository history, DbConnection connection, string since)
    {
        (_history, _connection, _since) = (history, connection, since);
        using BlockingContext.Scope scope = BlockingContext.Share();
        _renewing = RenewAsync();
    }

    IHistoryRepository IMigrationsDatabaseLock.HistoryRepository => _history;

    /// <summary>Waits for the lock.</summary>
    /// <param name="history">The history repository that owns the lock.</param>
    /// <param name="connection">A dedicated connection, which the lock disposes.</param>
    internal static MigrationLock Acquire(IHistoryRepository history, DbConnection connection) =>
        Wait(() => AcquireAsync(history, connection, CancellationToken.None));

    /// <inheritdoc cref="Acquire"/>
    /// <param name="history">The history repository that owns the lock.</param>
    /// <param name="connection">A dedicated connection, which the lock disposes.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    internal static async Task<MigrationLock> AcquireAsync(
        IHistoryRepository history,
        DbConnection connection,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        try
        {
            await connection.OpenAsync(cancellation);
            while (true)
            {
                if (await TryTakeAsync(connection, cancellation) is { } since)
                {
                    return new MigrationLock(history, connection, since);
                }

                await Task.Delay(Poll, ClientTime.Instance, cancellation);
            }
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>Acquires the lock if it is free or has expired.</summary>
    /// <param name="connection">An open connection.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>The row's new timestamp, or null if another migrator holds the lock.</returns>
    internal static async Task<string?> TryTakeAsync(DbConnection connection, CancellationToken cancellation) =>
        await ExecuteAsync(connection, Take, null, cancellation) as string;

    public void Dispose() =>
        Wait(async () =>
        {
            await DisposeAsync();
            return true;
        });

    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        if (_released.IsCancellationRequested)
        {
            return;
        }

        StopRenewing();
        await _renewing;
        try
        {
            await ExecuteAsync(
                _connection,
                $"""DELETE FROM "{Table}" WHERE "Id" = 1 AND "Timestamp" = @since;""",
                _since,
                default
            );
        }
        catch (DbException)
        {
            // The lock expires soon anyway. Don't mask the migration's own result or error.
        }
        finally
        {
            await _connection.DisposeAsync();
            _released.Dispose();
        }
    }

#pragma warning disable VSTHRD002 // Migrate() is synchronous. The task has completed.
    private static T Wait<T>(Func<Task<T>> work) => BlockedCaller.Run(work).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002

    private static async Task<object?> ExecuteAsync(
        DbConnection connection,
        string text,
        string? since,
        CancellationToken cancellation
    )
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = text;
        if (since is not null)
        {
            DbParameter parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = ("@since", since);
            command.Parameters.Add(parameter);
        }

        return await command.ExecuteScalarAsync(cancellation);
    }

    // CancelAsync would need the thread pool.
    private void StopRenewing() => _released.Cancel();

    private async Task RenewAsync()
    {
        using var timer = new PeriodicTimer(Renewal, ClientTime.Instance);
        try
        {
            while (await timer.WaitForNextTickAsync(_released.Token))
            {
                try
                {
                    // Never cancel a renewal: an interrupted one may have changed the timestamp that the release must
                    // match.
                    object? renewed = await ExecuteAsync(_connection, Renew, _since, CancellationToken.None);
                    _since = renewed as string ?? _since;
                }
                catch (DbException)
                {
                    // After a brief outage, the next renewal is still in time.
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The lock was released.
        }
    }
}
