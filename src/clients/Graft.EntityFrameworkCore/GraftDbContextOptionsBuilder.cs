using Graft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Provider-specific options for <c>UseGraft</c>.</summary>
/// <param name="optionsBuilder">The context's options builder.</param>
public sealed class GraftDbContextOptionsBuilder(DbContextOptionsBuilder optionsBuilder)
    : RelationalDbContextOptionsBuilder<GraftDbContextOptionsBuilder, GraftOptionsExtension>(optionsBuilder)
{
    /// <summary>
    /// Enables retrying a query, save or transaction that the cluster rejected or that conflicted with another write.
    /// Such failures have no effect, so nothing is written twice.
    /// </summary>
    /// <remarks>
    /// User-initiated transactions must then run inside <c>context.Database.CreateExecutionStrategy().Execute(…)</c>,
    /// so that they can be retried as a whole.
    /// </remarks>
    /// <param name="maxRetryCount">The maximum number of retries.</param>
    /// <param name="maxRetryDelay">The maximum delay between attempts. The default is 5 s.</param>
    public GraftDbContextOptionsBuilder EnableRetryOnFailure(int maxRetryCount = 10, TimeSpan? maxRetryDelay = null) =>
        ExecutionStrategy(dependencies => new GraftRetryingExecutionStrategy(
            dependencies,
            maxRetryCount,
            maxRetryDelay ?? GraftRetryingExecutionStrategy.DefaultMaxRetryDelay
        ));
}
