using Graft;
using Graft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Graft-specific extension methods for <c>context.Database</c>.</summary>
public static class GraftDatabaseFacadeExtensions
{
    /// <summary>Returns whether the context uses the Graft provider.</summary>
    /// <param name="database">The context's database.</param>
    public static bool IsGraft(this DatabaseFacade database)
    {
        ArgumentNullException.ThrowIfNull(database);
        return database.ProviderName == typeof(GraftOptionsExtension).Assembly.GetName().Name;
    }

    /// <summary>
    /// Runs a function in a transaction and commits it. After a conflict, or if the cluster had no leader, the
    /// transaction is retried until the command timeout elapses (30 s unless the context sets one). The function should
    /// therefore have no side effects outside the transaction.
    /// </summary>
    /// <remarks>
    /// The change tracker is cleared before each attempt, because its entities may be stale. Load entities inside the
    /// function.
    /// </remarks>
    /// <param name="database">The context's database.</param>
    /// <param name="function">The function that reads, modifies and saves the data.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="InvalidOperationException">
    /// The context has unsaved changes, or the function changed an entity that was loaded before the transaction.
    /// </exception>
    public static Task InTransactionAsync(
        this DatabaseFacade database,
        Func<CancellationToken, Task> function,
        CancellationToken cancellationToken = default
    ) =>
        database.InTransactionAsync(
            async cancellation =>
            {
                await function(cancellation);
                return true;
            },
            cancellationToken
        );

    /// <inheritdoc cref="InTransactionAsync(DatabaseFacade, Func{CancellationToken, Task}, CancellationToken)"/>
    /// <typeparam name="T">The function's result type.</typeparam>
    /// <returns>The function's result from the attempt that committed.</returns>
    public static Task<T> InTransactionAsync<T>(
        this DatabaseFacade database,
        Func<CancellationToken, Task<T>> function,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(database);
        ArgumentNullException.ThrowIfNull(function);
        DbContext context = ((IDatabaseFacadeDependenciesAccessor)database).Context;
        if (context.ChangeTracker.HasChanges())
        {
            throw new InvalidOperationException(
                "The context has unsaved changes. Save them before starting the transaction, or make them inside "
                    + "the transaction function, which may run more than once."
            );
        }

        var strategy = new GraftRetryingExecutionStrategy(context);
        return CallerContext.Run(() =>
            strategy.ExecuteInTransactionAsync(
                function,
                async (run, cancellation) =>
                {
                    var detached = DetachedEntityTracker.Of(context);
                    T result = await run(cancellation);
                    detached.ThrowIfChanged();
                    return result;
                },
                (_, cancellation) => strategy.HasTakenEffectAsync(cancellation),
                cancellationToken
            )
        );
    }
}
