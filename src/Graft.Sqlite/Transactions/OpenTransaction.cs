using System.Globalization;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>An interactive transaction that is open on this node. Thread-safe; its calls are serialized.</summary>
/// <param name="desk">The manager that owns it.</param>
/// <param name="id">Its id on this node.</param>
/// <param name="options">The options it was begun with.</param>
/// <param name="time">The clock.</param>
#pragma warning disable CA1001 // The wait handle of _turn is never used, so it needs no disposal.
internal sealed class OpenTransaction(
    TransactionManager desk,
    ulong id,
    SqlTransactionOptions options,
    TimeProvider time
)
#pragma warning restore CA1001
{
    // Longer SQL texts contain inline values, and are not kept for conflict reports.
    private const int KeptTextBytes = 4096;

    private static readonly TimeSpan InterruptPause = TimeSpan.FromMilliseconds(20);

    // Starts out held, until the transaction has begun.
    private readonly SemaphoreSlim _turn = new(0, 1);
    private readonly List<string> _texts = [];
    private readonly long _began = time.GetTimestamp();
    private long _lastUsed = time.GetTimestamp();
    private readonly Lock _fork = new();
    private ForkedSession? _forked;
    private IRowIds? _ids;
    private SqlFailure? _whyOver;
    private long _bytes;
    private int _users = 1;

    /// <summary>Creates the error for a transaction whose fork is lost, so that it must be retried.</summary>
    /// <param name="detail">Additional information for the message.</param>
    internal static SqlFailure Gone(string detail = "") =>
        new(
            SqlFailure.OfRequest,
            ResultCode.BusySnapshot,
            $"the copy of the database on which the transaction ran is gone{detail}; run it again"
        );

    internal ulong Id { get; } = id;

    /// <summary>The last log entry that the transaction is known to see.</summary>
    internal LogIndex BeganAt { get; set; }

    /// <summary>Deduplicates the calls of a remote client.</summary>
    internal RepeatedCalls Repeated { get; } = new();

    internal SqlTransactionOptions Options { get; } = options;

    /// <summary>The user's account as it was when the transaction began.</summary>
    internal Account? Account { get; set; }

    /// <summary>Whether the transaction accepts calls and can be committed.</summary>
    internal bool IsOpen => Volatile.Read(ref _whyOver) is null;

    /// <summary>The reason the transaction was aborted; null if it is open or its user ended it.</summary>
    internal SqlFailure? WhyBroken =>
        Volatile.Read(ref _whyOver) is { } why && !ReferenceEquals(why, TransactionRefusedException.Ended) ? why : null;

    /// <summary>Whether the last call succeeded and no statement so far may have written.</summary>
    internal bool HasOnlyRead { get; private set; }

    /// <summary>The time since the transaction began.</summary>
    internal TimeSpan Age => time.GetElapsedTime(_began);

    /// <summary>The time since its last use; zero while it is in use.</summary>
    internal TimeSpan IdleFor =>
        Volatile.Read(ref _users) > 0 ? TimeSpan.Zero : time.GetElapsedTime(Volatile.Read(ref _lastUsed));

    /// <summary>Whether its fork is lost.</summary>
    internal bool IsLost => Volatile.Read(ref _forked) is { IsLost: true };

    /// <summary>The reason the transaction has expired; null if it has not.</summary>
    internal string? WhyExpired
    {
        get
        {
            TimeSpan life =
                Options.LifeMax < SqlTransactionOptions.LifeCeiling
                    ? Options.LifeMax
                    : SqlTransactionOptions.LifeCeiling;
            return Age >= life
                    ? string.Create(CultureInfo.InvariantCulture, $"it was open for {life.TotalSeconds:0.#} s")
                : IdleFor >= Options.IdleMax
                    ? string.Create(
                        CultureInfo.InvariantCulture,
                        $"nothing came for {Options.IdleMax.TotalSeconds:0.#} s"
                    )
                : null;
        }
    }

    /// <summary>Whether the manager is ending the transaction, which may have to wait for a running call.</summary>
    internal bool IsEnding { get; set; }

    /// <summary>Begins the transaction. <see cref="Admit"/> must be called next.</summary>
    internal void Begin(ForkedSession forked, in TransactionHead head, StatementRights? rights)
    {
        forked.Begin(head, rights);
        _ids = head.Ids;
        Volatile.Write(ref _forked, forked);
    }

    /// <summary>
    /// Called once the transaction has begun or failed to begin. Until then it can be neither used nor ended.
    /// </summary>
    internal void Admit()
    {
        Volatile.Write(ref _lastUsed, time.GetTimestamp());
        Interlocked.Decrement(ref _users);
        _turn.Release();
    }

    /// <summary>Runs a call whose result has no size limit.</summary>
    /// <returns>The result. The call has already completed.</returns>
    /// <inheritdoc cref="CallAsync(SqlRequest, int, CancellationToken)"/>
    internal async ValueTask<StreamingResult> StreamAsync(SqlRequest request, CancellationToken cancellation)
    {
        ResultChunks pieces = desk.NewPieces();
        try
        {
            ReadOnlyMemory<byte> last = await CallAsync(request, int.MaxValue, pieces, cancellation);
            if (SqlAnswerCodec.IsRefused(last.Span))
            {
                pieces.Restart();
            }

            pieces.End(last);
            return new StreamingResult(pieces, Task.CompletedTask);
        }
        catch
        {
            pieces.Dispose();
            throw;
        }
    }

    /// <summary>Runs a call.</summary>
    /// <param name="request">The statements. The request's user, step budget and result limit are ignored.</param>
    /// <param name="answerBytesMax">The maximum size of the result.</param>
    /// <param name="cancellation">Cancels the wait for an earlier call.</param>
    /// <returns>The encoded result. If it rejects the whole call, the transaction is aborted.</returns>
    /// <exception cref="TransactionRefusedException">The transaction has ended.</exception>
    internal ValueTask<ReadOnlyMemory<byte>> CallAsync(
        SqlRequest request,
        int answerBytesMax,
        CancellationToken cancellation
    ) => CallAsync(request, Math.Min(answerBytesMax, SqlQuery.AnswerBytesCeiling), null, cancellation);

    private async ValueTask<ReadOnlyMemory<byte>> CallAsync(
        SqlRequest request,
        int answerBytesMax,
        ResultChunks? pieces,
        CancellationToken cancellation
    )
    {
        byte[] call = SqlCommandCodec.EncodeCall(request with { AnswerBytesMax = answerBytesMax });
        return await SerializeAsync(
            async forked =>
            {
                HasOnlyRead = false;
                if (!desk.HasSameRights(this))
                {
                    var changed = new SqlFailure(
                        SqlFailure.OfRequest,
                        ResultCode.BusySnapshot,
                        $"the permissions of {Options.User} have changed; run the transaction again"
                    );
                    await CloseAsync(changed);
                    throw TransactionRefusedException.Of(changed);
                }

                _texts.Add(request.Statements is [{ TextBytes: <= KeptTextBytes } first, ..] ? first.Sql : "");
                ReadOnlyMemory<byte> answer = default;
                await desk.Workers.RunAsync(
                    () => answer = forked.Run().Call(call, pieces),
                    pieces is null ? TryHere(forked, run => run.TryCallShallow(call, out answer)) : null
                );
                if (!forked.IsActive)
                {
                    await CloseAsync(SqlAnswerCodec.Decode(answer).FirstFailure ?? TransactionRefusedException.Ended);
                    return answer;
                }

                SqlFailure? why =
                    Options.IsReadOnly && forked.HasWritten
                        ? new SqlFailure(
                            SqlFailure.OfRequest,
                            ResultCode.ReadOnly,
                            "attempt to write a readonly database"
                        )
                        : desk.WhyNotKeep(forked.Run().CommandBytes, ref _bytes, Options.Asker);
                if (why is null)
                {
                    HasOnlyRead = !forked.HasWritten;
                    return answer;
                }

                await CloseAsync(why);
                throw TransactionRefusedException.Of(why);
            },
            cancellation
        );
    }

    /// <summary>Creates the commit command and closes the transaction.</summary>
    /// <returns>Null if there is nothing to commit.</returns>
    /// <exception cref="TransactionRefusedException">
    /// The transaction cannot be committed. <see cref="IsOpen"/> shows whether it is still open.
    /// </exception>
    internal ValueTask<byte[]?> PrepareAsync(CancellationToken cancellation) =>
        SerializeAsync(
            async forked =>
            {
                byte[]? command = null;
                SqlFailure? why = null;
                if (forked.HasWritten)
                {
                    await desk.Workers.RunAsync(
                        () => Prepare(forked.Run()),
                        TryHere(forked, run => run.EndsShallow && Prepare(run))
                    );
                }

                if (why is null || !forked.IsActive)
                {
                    await CloseAsync(why ?? TransactionRefusedException.Ended, keepsIds: command is not null);
                }

                return why is null ? command : throw TransactionRefusedException.Of(why);

                bool Prepare(TransactionRun run)
                {
                    why = run.WhyNotCommit();
                    if (why is null)
                    {
                        command = run.Command();
                        forked.RollBack();
                    }

                    return true;
                }
            },
            cancellation
        );

    /// <summary>Rolls back the transaction if it is open.</summary>
    /// <param name="why">The error that later calls receive; null if the user requested the rollback.</param>
    internal async ValueTask EndAsync(SqlFailure? why = null)
    {
        Task turn = _turn.WaitAsync(CancellationToken.None);
        while (why is null && !turn.IsCompleted)
        {
            // The running statement's result is no longer wanted.
            lock (_fork)
            {
                _forked?.Interrupt();
            }

            try
            {
                await turn.WaitAsync(InterruptPause, time);
            }
            catch (TimeoutException)
            {
                // The statement had not started yet, so interrupt again.
            }
        }

        await turn;
        try
        {
            await CloseAsync(why ?? TransactionRefusedException.Ended);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Records the transaction's outcome and releases its unused rowids.</summary>
    /// <param name="failure">The reason it was not committed; null if it was, or if the outcome is unknown.</param>
    /// <param name="isCommitted">Whether it was committed.</param>
    internal void Settle(SqlFailure? failure, bool isCommitted = false)
    {
        Interlocked.Exchange(ref _ids, null)?.Dispose();
        desk.Remove(this);
        if (isCommitted)
        {
            desk.RecordCommit();
        }

        if (failure is { Code: ResultCode.BusySnapshot })
        {
            desk.RecordConflict(ConflictTable.Find(failure.Message, _texts));
        }
    }

    // Handing off to another thread and back takes longer than most statements.
    private Func<bool>? TryHere(ForkedSession forked, Func<TransactionRun, bool> work) =>
        Options.MayHoldThread?.Invoke() == true ? () => forked.TryRunShallow(work) : null;

    private async ValueTask<T> SerializeAsync<T>(Func<ForkedSession, ValueTask<T>> work, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _users);
        try
        {
            await _turn.WaitAsync(cancellation);
            try
            {
                return _whyOver is { } over ? throw TransactionRefusedException.Of(over) : await work(_forked!);
            }
            catch (SqliteException lost)
            {
                _forked?.MarkBroken();
                desk.Failed?.Invoke(lost);
                SqlFailure conflict = Gone($" ({lost.Message})");
                await CloseAsync(conflict);
                throw TransactionRefusedException.Of(conflict);
            }
            finally
            {
                _turn.Release();
            }
        }
        finally
        {
            Volatile.Write(ref _lastUsed, time.GetTimestamp());
            Interlocked.Decrement(ref _users);
        }
    }

    private async ValueTask CloseAsync(SqlFailure why, bool keepsIds = false)
    {
        if (_whyOver is not null)
        {
            return;
        }

        Volatile.Write(ref _whyOver, why);
        desk.Forget(ref _bytes, Options.Asker);
        ForkedSession? forked;
        lock (_fork)
        {
            // From here on, another transaction may reuse the fork.
            (forked, _forked) = (_forked, null);
        }

        if (forked is not null)
        {
            await desk.TakeBackAsync(forked);
        }

        if (!keepsIds)
        {
            Settle(why);
        }
    }
}
