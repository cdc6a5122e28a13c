using System.Diagnostics;
using System.Runtime.CompilerServices;
using Graft;
using Graft.Data;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace Microsoft.EntityFrameworkCore;

/// <summary>
/// An execution strategy that retries operations that the cluster rejected or that hit a conflict, neither of which has
/// any effect. An operation with an unknown outcome is not retried, unless <c>InTransactionAsync</c> has established
/// that the commit was not applied, so nothing is written twice.
/// </summary>
public class GraftRetryingExecutionStrategy : ExecutionStrategy
{
    // An election takes a second or two, so delays start short and double. By the time a conflict is reported, the
    // other transaction has already committed, so that delay only separates transactions that would collide again.
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan ConflictDelay = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan ConflictDelayMax = TimeSpan.FromMilliseconds(16);
    private const int ConflictCode = 517;
    private const int SecondsMax = 30;

    private readonly long _began = Stopwatch.GetTimestamp();
    private readonly int? _secondsMax;

    private WriteId? _unknown;
    private bool _isKnownNotApplied;

    /// <summary>Creates the strategy for a context.</summary>
    /// <param name="dependencies">The execution strategy dependencies.</param>
    /// <param name="maxRetryCount">The maximum number of retries.</param>
    /// <param name="maxRetryDelay">The maximum delay between attempts.</param>
    public GraftRetryingExecutionStrategy(
        ExecutionStrategyDependencies dependencies,
        int maxRetryCount,
        TimeSpan maxRetryDelay
    )
        : base(dependencies, maxRetryCount, maxRetryDelay) { }

    /// <summary>Creates the strategy for a context.</summary>
    /// <param name="context">The context.</param>
    /// <param name="maxRetryCount">The maximum number of retries.</param>
    public GraftRetryingExecutionStrategy(DbContext context, int maxRetryCount = 10)
        : base(context, maxRetryCount, DefaultMaxRetryDelay) { }

    /// <summary>Creates a strategy that retries until the command timeout elapses.</summary>
    internal GraftRetryingExecutionStrategy(DbContext context)
        : this(context, int.MaxValue) => _secondsMax = context.Database.GetCommandTimeout() ?? SecondsMax;

    internal static TimeSpan DefaultMaxRetryDelay { get; } = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    public override TResult Execute<TState, TResult>(
        TState state,
        Func<DbContext, TState, TResult> operation,
        Func<DbContext, TState, ExecutionResult<TResult>>? verifySucceeded
    ) => base.Execute(state, (context, same) => operation(context, ResetSeeding(same)), verifySucceeded);

    /// <inheritdoc/>
    public override Task<TResult> ExecuteAsync<TState, TResult>(
        TState state,
        Func<DbContext, TState, CancellationToken, Task<TResult>> operation,
        Func<DbContext, TState, CancellationToken, Task<ExecutionResult<TResult>>>? verifySucceeded,
        CancellationToken cancellationToken = default
    ) =>
        base.ExecuteAsync(
            state,
            (context, same, cancellation) => operation(context, ResetSeeding(same), cancellation),
            verifySucceeded,
            cancellationToken
        );

    /// <summary>
    /// Returns whether the commit with the unknown outcome was applied. If not, the commit never will be, and the
    /// operation is retried.
    /// </summary>
    internal async Task<bool> HasTakenEffectAsync(CancellationToken cancellation)
    {
        DatabaseFacade database = Dependencies.CurrentContext.Context.Database;
        await database.OpenConnectionAsync(cancellation);
        try
        {
            bool hasTakenEffect =
                _unknown is { } write
                && await ((GraftConnection)database.GetDbConnection()).HasTakenEffectAsync(write, cancellation);
            _isKnownNotApplied = !hasTakenEffect;
            return hasTakenEffect;
        }
        finally
        {
            await database.CloseConnectionAsync();
        }
    }

    /// <inheritdoc/>
    protected override bool ShouldRetryOn(Exception exception) =>
        exception is GraftSqlException failed
        && (failed.IsTransient || (failed.IsOutcomeUnknown && _isKnownNotApplied));

    /// <summary>
    /// Returns true only if the outcome of a write, such as a commit, is unknown.
    /// </summary>
    /// <param name="exception">The exception that the operation threw.</param>
    protected override bool ShouldVerifySuccessOn(Exception exception)
    {
        _unknown = (exception as GraftSqlException)?.UnknownWrite;
        _isKnownNotApplied = false;
        return _unknown is not null;
    }

    /// <inheritdoc/>
    protected override TimeSpan? GetNextDelay(Exception lastException)
    {
        if (
            ExceptionsEncountered.Count > MaxRetryCount
            || (_secondsMax > 0 && Stopwatch.GetElapsedTime(_began).TotalSeconds > _secondsMax)
        )
        {
            return null;
        }

        bool isConflict = IsConflict(lastException);
        int attempt = ExceptionsEncountered.Count(each => IsConflict(each) == isConflict);
        double longest = isConflict
            ? Math.Min(ConflictDelay.TotalSeconds * attempt, ConflictDelayMax.TotalSeconds)
            : Math.Min(FirstDelay.TotalSeconds * Math.Pow(2, attempt - 1), MaxRetryDelay.TotalSeconds);
        double jitter = isConflict ? Random.NextDouble() : 0.5 + (Random.NextDouble() / 2);
        return TimeSpan.FromSeconds(Math.Min(longest * jitter, MaxRetryDelay.TotalSeconds));
    }

    // Entity Framework's migrator marks the seeding as completed before it commits. A retry after a failed commit would
    // skip the seeder and report success without the seed data.
    private static TState ResetSeeding<TState>(TState state)
    {
        for (int at = 0; state is ITuple items && at < items.Length; at++)
        {
            (items[at] as MigrationExecutionState)?.SeedingCompleted = false;
        }

        return state;
    }

    // Entity Framework wraps the exceptions thrown during a save.
    private static bool IsConflict(Exception failure) =>
        CallOnWrappedException(failure, static cause =>
            (cause as GraftSqlException)?.SqliteExtendedErrorCode == ConflictCode
        );
}
