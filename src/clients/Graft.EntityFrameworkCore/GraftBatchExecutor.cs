using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// Executes the batches of one <c>SaveChanges</c> atomically. A single batch is already atomic, so only multiple
/// batches need a transaction, or a savepoint within the application's transaction.
/// </summary>
internal sealed class GraftBatchExecutor(
    ICurrentDbContext currentContext,
    IDiagnosticsLogger<DbLoggerCategory.Update> logger
) : IBatchExecutor
{
    private const string Savepoint = "__EFSavePoint";

    private DatabaseFacade Database => currentContext.Context.Database;

    public int Execute(IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection)
    {
        using IEnumerator<ModificationCommandBatch> batches = commandBatches.GetEnumerator();
        if (!batches.MoveNext())
        {
            return 0;
        }

        if (NeedsTransaction(batches.Current, connection))
        {
            using IDbContextTransaction transaction = connection.BeginTransaction();
            int saved = ExecuteAll(batches, connection);
            transaction.Commit();
            return saved;
        }

        connection.Open();
        try
        {
            return FindForSavepoint(batches.Current, connection) is { } outer
                ? ExecuteWithin(outer, batches, connection)
                : ExecuteAll(batches, connection);
        }
        finally
        {
            connection.Close();
        }
    }

    public async Task<int> ExecuteAsync(
        IEnumerable<ModificationCommandBatch> commandBatches,
        IRelationalConnection connection,
        CancellationToken cancellationToken = default
    )
    {
        CallerContext.Leave();
        using IEnumerator<ModificationCommandBatch> batches = commandBatches.GetEnumerator();
        if (!batches.MoveNext())
        {
            return 0;
        }

        if (NeedsTransaction(batches.Current, connection))
        {
            await using IDbContextTransaction transaction = await connection.BeginTransactionAsync(cancellationToken);
            int saved = await ExecuteAllAsync(batches, connection, cancellationToken);
            await transaction.CommitAsync(cancellationToken);
            return saved;
        }

        await connection.OpenAsync(cancellationToken);
        try
        {
            return FindForSavepoint(batches.Current, connection) is { } outer
                ? await ExecuteWithinAsync(outer, batches, connection, cancellationToken)
                : await ExecuteAllAsync(batches, connection, cancellationToken);
        }
        finally
        {
            await connection.CloseAsync();
        }
    }

    private static int ExecuteAll(IEnumerator<ModificationCommandBatch> batches, IRelationalConnection connection)
    {
        int saved = 0;
        bool isAtomic = !batches.Current.RequiresTransaction;
        try
        {
            do
            {
                batches.Current.Execute(connection);
                saved += batches.Current.ModificationCommands.Count;
            } while (batches.MoveNext());
        }
        catch (Exception failure) when (saved > 0 || !isAtomic)
        {
            AbortEnlisted(connection, failure);
            throw;
        }

        return saved;
    }

    private static async Task<int> ExecuteAllAsync(
        IEnumerator<ModificationCommandBatch> batches,
        IRelationalConnection connection,
        CancellationToken cancellation
    )
    {
        int saved = 0;
        bool isAtomic = !batches.Current.RequiresTransaction;
        try
        {
            do
            {
                await batches.Current.ExecuteAsync(connection, cancellation);
                saved += batches.Current.ModificationCommands.Count;
            } while (batches.MoveNext());
        }
        catch (Exception failure) when (saved > 0 || !isAtomic)
        {
            AbortEnlisted(connection, failure);
            throw;
        }

        return saved;
    }

    // A scope must not commit half of a save. A savepoint could also undo the writes of the scope's other connections.
    private static void AbortEnlisted(IRelationalConnection connection, Exception failure) =>
        GraftRelationalConnection.FindEnlisted(connection)?.Rollback(failure);

    private bool NeedsTransaction(ModificationCommandBatch first, IRelationalConnection connection) =>
        connection.CurrentTransaction is null
        && GraftRelationalConnection.FindEnlisted(connection) is null
        && Database.AutoTransactionBehavior switch
        {
            AutoTransactionBehavior.Always => true,
            AutoTransactionBehavior.Never => false,
            _ => first.AreMoreBatchesExpected || first.RequiresTransaction,
        };

    private IDbContextTransaction? FindForSavepoint(ModificationCommandBatch first, IRelationalConnection connection) =>
        connection.CurrentTransaction is { SupportsSavepoints: true } outer
        && Database.AutoSavepointsEnabled
        && (first.AreMoreBatchesExpected || first.RequiresTransaction)
            ? outer
            : null;

    private int ExecuteWithin(
        IDbContextTransaction outer,
        IEnumerator<ModificationCommandBatch> batches,
        IRelationalConnection connection
    )
    {
        outer.CreateSavepoint(Savepoint);
        int saved;
        try
        {
            saved = ExecuteAll(batches, connection);
        }
        catch
        {
            try
            {
                outer.RollbackToSavepoint(Savepoint);
                outer.ReleaseSavepoint(Savepoint);
            }
#pragma warning disable CA1031 // Report the original error. A lost transaction commits nothing anyway.
            catch (Exception error)
#pragma warning restore CA1031
            {
                logger.BatchExecutorFailedToRollbackToSavepoint(currentContext.Context.GetType(), error);
            }

            throw;
        }

        outer.ReleaseSavepoint(Savepoint);
        return saved;
    }

    private async Task<int> ExecuteWithinAsync(
        IDbContextTransaction outer,
        IEnumerator<ModificationCommandBatch> batches,
        IRelationalConnection connection,
        CancellationToken cancellation
    )
    {
        await outer.CreateSavepointAsync(Savepoint, cancellation);
        int saved;
        try
        {
            saved = await ExecuteAllAsync(batches, connection, cancellation);
        }
        catch
        {
            try
            {
                // Roll back even if the save was canceled.
                await outer.RollbackToSavepointAsync(Savepoint, CancellationToken.None);
                await outer.ReleaseSavepointAsync(Savepoint, CancellationToken.None);
            }
#pragma warning disable CA1031 // Report the original error. A lost transaction commits nothing anyway.
            catch (Exception error)
#pragma warning restore CA1031
            {
                logger.BatchExecutorFailedToRollbackToSavepoint(currentContext.Context.GetType(), error);
            }

            throw;
        }

        await outer.ReleaseSavepointAsync(Savepoint, cancellation);
        return saved;
    }
}
