using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Applies the key and the options of a driver's current request to its connection's calls.</summary>
/// <param name="database">The database.</param>
/// <param name="group">The group that stores the driver's sessions.</param>
internal sealed class DriverSettings(ISqlDatabase database, GraftGroup group)
{
    /// <summary>The code of the error for a write whose wait for the write lock has timed out.</summary>
    internal const string LockTimedOut = "LOCK_TIMEOUT";

    /// <summary>How long a transaction may be idle. The same as in the ADO.NET provider.</summary>
    internal static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(2);

    // A longer request takes too long to encode on a thread that serves other nodes.
    private const int ShortBytesMax = 4 << 10;

    // The write's whole way to the leader's queue must fit into the timeout.
    private static readonly TimeSpan LockTimeoutMin = TimeSpan.FromMilliseconds(50);
    private static readonly RequestFrame NoRequest = new(DriverOperation.None);

    private volatile SqlTransaction? _transaction;

    internal RequestFrame Request { get; set; } = NoRequest;

    internal WriteKey Key { get; set; } = new(0, 0);

    internal ReadConsistency Consistency =>
        Request.Has(RequestOptions.Lease) ? ReadConsistency.Lease : ReadConsistency.Linearizable;

    internal TimeSpan QueryTimeout =>
        Request.QueryTimeout > TimeSpan.Zero && Request.QueryTimeout < SqlQuery.TimeCeiling
            ? Request.QueryTimeout
            : SqlQuery.TimeCeiling;

    private TimeSpan WriteLockTimeout => Request.LockTimeout > LockTimeoutMin ? Request.LockTimeout : LockTimeoutMin;

    /// <summary>Releases the memory of the request, and of a transaction that has ended.</summary>
    internal void EndRequest()
    {
        (Request, Key.DigestRequest) = (NoRequest, null);
        _transaction = _transaction is { IsOpen: true } open ? open : null;
    }

    /// <summary>Rolls back a running request's transaction, which stops its statement. Thread-safe.</summary>
    internal void Interrupt()
    {
        if (!ReferenceEquals(Request, NoRequest) && _transaction is { IsOpen: true } open)
        {
            // The connection's own rollback waits for this one.
            _ = open.RollbackAsync().AsTask();
        }
    }

    /// <summary>Runs a write outside a transaction.</summary>
    internal ValueTask<SqlWritten> WriteAsync(SqlRequest request, CancellationToken cancellation)
    {
        if (Request.LockTimeout > TimeSpan.Zero && database.Machine?.Transactions is { WriteLock: { } writeLock } owner)
        {
            if (writeLock.Status.Holder is not null)
            {
                return WriteBehindLockAsync(request, cancellation);
            }

            // An idle holder loses the lock at the limit, so a longer timeout isn't worth a round trip for each write.
            if (!writeLock.IsLeader && owner.LockLimit?.Invoke() is { } limit && Request.LockTimeout < limit)
            {
                return WriteFromFollowerAsync(request, writeLock, owner.NewId(), limit, cancellation);
            }
        }

        return database.ExecuteNumberedAsync(request, Key.NextWrite, cancellation);
    }

    /// <summary>Begins a transaction, which commits with the key of this request or of a later one.</summary>
    /// <exception cref="UnknownOutcomeException">Another copy of the request has already committed.</exception>
    internal async ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation)
    {
        options = options with
        {
            IdleMax = IdleMax,
            LockTimeout = Request.LockTimeout,
            UsesLease = Request.Has(RequestOptions.Lease),
            IsServed = Request.Sql.Length + Request.Values.Length <= ShortBytesMax,
            NumberCommit = () => Key.NextCommit(),
        };
        WriteKey key = Key;
        if (!key.CoversWholeTransaction || options.IsReadOnly)
        {
            return _transaction = await database.BeginAsync(options, cancellation);
        }

        // A proxy may repeat a request. The session would discard the second commit, but the statements before that
        // commit would see the first copy's changes, and return other results.
        key.HasBegun = true;
        SqlTransaction transaction = _transaction = await database.BeginAsync(options, cancellation);
        bool isNew = false;
        try
        {
            key.IsRepeated = await group.Sessions.IsSettledAsync(key.PeekCommit(), cancellation);
            isNew = !key.IsRepeated;
            return isNew ? transaction : throw new UnknownOutcomeException("The request was repeated.", default);
        }
        finally
        {
            await (isNew ? default : transaction.RollbackAsync());
        }
    }

    private static RequestRefusedException CreateLockTimeoutError() =>
        new(
            StatusCodes.Status503ServiceUnavailable,
            "database is locked: timed out waiting for a transaction that holds the write lock; retry the write"
        )
        {
            Code = LockTimedOut,
        };

    // A forwarded write that times out has an unknown outcome, so wait for the lock before the write is sent.
    private async ValueTask<SqlWritten> WriteFromFollowerAsync(
        SqlRequest request,
        IWriteLock writeLock,
        ulong token,
        TimeSpan limit,
        CancellationToken cancellation
    )
    {
        LockRequest granted = await writeLock.AcquireAsync(
            token,
            limit,
            static () => TimeSpan.Zero,
            isServed: false,
            writeLock.Now + WriteLockTimeout,
            cancellation
        ) ?? throw CreateLockTimeoutError();
        ValueTask<SqlWritten> written;
        try
        {
            written = database.ExecuteNumberedAsync(request, Key.NextWrite, cancellation);
        }
        finally
        {
            // The write waits for this release. Starting it first usually keeps it ahead of the next holder.
            writeLock.Release(granted);
        }

        return await written;
    }

    // The leader rejects a write whose deadline passes in its queue. A write that has started continues.
    private async ValueTask<SqlWritten> WriteBehindLockAsync(SqlRequest request, CancellationToken cancellation)
    {
        TimeSpan timeout = WriteLockTimeout;
        WriteOptions number = default;
        try
        {
            return await database.ExecuteNumberedAsync(
                request,
                () => (number = Key.NextWrite()) with { Timeout = timeout },
                cancellation
            );
        }
        catch (RejectedException rejected) when (rejected.Reason == RejectReason.TimedOut)
        {
            throw CreateLockTimeoutError();
        }
        catch (UnknownOutcomeException unknown) when (!unknown.IsAnswerLost && !unknown.IsForgotten)
        {
            try
            {
                return await database.ExecuteNumberedAsync(request, () => number, cancellation);
            }
            catch (Exception failure) when (failure is GraftException or RequestRefusedException)
            {
                // The rejection of this attempt says nothing about the first one.
                throw new UnknownOutcomeException(unknown.Message, unknown.Write);
            }
        }
    }
}
