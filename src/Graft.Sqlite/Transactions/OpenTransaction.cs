using System.Globalization;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>A transaction that is open on this node. Any thread; its calls run one after the other.</summary>
/// <param name="desk">Who looks after it.</param>
/// <param name="id">Its number on this node.</param>
/// <param name="options">What it was begun with.</param>
/// <param name="time">The clock.</param>
#pragma warning disable CA1001 // Nobody asks for the handle of _turn, so it holds nothing.
internal sealed class OpenTransaction(TransactionDesk desk, ulong id, SqlTransactionOptions options, TimeProvider time)
#pragma warning restore CA1001
{
    // Longer ones have values written out, and aren't kept for a message.
    private const int KeptTextBytes = 4096;

    private static readonly TimeSpan InterruptPause = TimeSpan.FromMilliseconds(20);

    // Its beginning has the first turn.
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

    /// <summary>What it ran on is gone, so it has to be run again.</summary>
    /// <param name="detail">What else is known.</param>
    internal static SqlFailure Gone(string detail = "") => new(
        SqlFailure.OfRequest,
        ResultCode.BusySnapshot,
        $"the copy of the database on which the transaction ran is gone{detail}; run it again");

    internal ulong Id { get; } = id;

    /// <summary>The last entry that it's known to see.</summary>
    internal LogIndex BeganAt { get; set; }

    /// <summary>The calls of a client elsewhere.</summary>
    internal RepeatedCalls Repeated { get; } = new();

    internal SqlTransactionOptions Options { get; } = options;

    /// <summary>The account of its user, as of its beginning.</summary>
    internal Account? Account { get; set; }

    /// <summary>It takes calls, and can be committed.</summary>
    internal bool IsOpen => Volatile.Read(ref _whyOver) is null;

    /// <summary>Why it's over, if its user hasn't ended it.</summary>
    internal SqlFailure? WhyBroken =>
        Volatile.Read(ref _whyOver) is { } why && !ReferenceEquals(why, TransactionRefusedException.Ended) ? why : null;

    /// <summary>Its last call has ended well, and no statement so far may have changed anything.</summary>
    internal bool HasOnlyRead { get; private set; }

    /// <summary>How long it has been there.</summary>
    internal TimeSpan Age => time.GetElapsedTime(_began);

    /// <summary>For how long nothing has come.</summary>
    internal TimeSpan IdleFor => Volatile.Read(ref _users) > 0
        ? TimeSpan.Zero
        : time.GetElapsedTime(Volatile.Read(ref _lastUsed));

    /// <summary>The copy of the database that it runs on is gone.</summary>
    internal bool IsLost => Volatile.Read(ref _forked) is { IsLost: true };

    /// <summary>Why its time is over; null if it isn't.</summary>
    internal string? WhyLate
    {
        get
        {
            TimeSpan life = Options.LifeMax < SqlTransactionOptions.LifeCeiling
                ? Options.LifeMax
                : SqlTransactionOptions.LifeCeiling;
            return Age >= life
                    ? string.Create(CultureInfo.InvariantCulture, $"it was open for {life.TotalSeconds:0.#} s")
                : IdleFor >= Options.IdleMax
                    ? string.Create(
                        CultureInfo.InvariantCulture, $"nothing came for {Options.IdleMax.TotalSeconds:0.#} s")
                : null;
        }
    }

    /// <summary>The desk is ending it, which may have to wait for a call.</summary>
    internal bool IsEnding { get; set; }

    /// <summary>Begins. <see cref="Admit"/> has to follow.</summary>
    internal void Begin(ForkedSession forked, in TransactionHead head, StatementRights? rights)
    {
        forked.Begin(head, rights);
        _ids = head.Ids;
        Volatile.Write(ref _forked, forked);
    }

    /// <summary>It has begun, or it couldn't. Until now nobody could use it or end it.</summary>
    internal void Admit()
    {
        Volatile.Write(ref _lastUsed, time.GetTimestamp());
        Interlocked.Decrement(ref _users);
        _turn.Release();
    }

    /// <summary>Runs a call whose answer has no limit.</summary>
    /// <returns>The answer. The call has ended.</returns>
    /// <inheritdoc cref="CallAsync(SqlRequest, int, CancellationToken)"/>
    internal async ValueTask<RunningAnswer> StreamAsync(SqlRequest request, CancellationToken cancellation)
    {
        AnswerPieces pieces = desk.NewPieces();
        try
        {
            ReadOnlyMemory<byte> last = await CallAsync(request, int.MaxValue, pieces, cancellation);
            if (SqlAnswerCodec.IsRefused(last.Span))
            {
                pieces.Restart();
            }

            pieces.End(last);
            return new RunningAnswer(pieces, Task.CompletedTask);
        }
        catch
        {
            pieces.Dispose();
            throw;
        }
    }

    /// <summary>Runs a call.</summary>
    /// <param name="request">The statements. Its user, budget and limit of the answer don't count.</param>
    /// <param name="answerBytesMax">How long the answer may be.</param>
    /// <param name="cancellation">Ends the wait for an earlier call.</param>
    /// <returns>The bytes of its answer. If it's refused as a whole, the transaction is over.</returns>
    /// <exception cref="TransactionRefusedException">The transaction is over.</exception>
    internal ValueTask<ReadOnlyMemory<byte>> CallAsync(
        SqlRequest request, int answerBytesMax, CancellationToken cancellation) =>
        CallAsync(request, Math.Min(answerBytesMax, SqlQuery.AnswerBytesCeiling), null, cancellation);

    private async ValueTask<ReadOnlyMemory<byte>> CallAsync(
        SqlRequest request, int answerBytesMax, AnswerPieces? pieces, CancellationToken cancellation)
    {
        byte[] call = SqlCommandCodec.EncodeCall(request with { AnswerBytesMax = answerBytesMax });
        return await InTurnAsync(
            async forked =>
            {
                HasOnlyRead = false;
                if (!desk.HasItsRights(this))
                {
                    var changed = new SqlFailure(
                        SqlFailure.OfRequest,
                        ResultCode.BusySnapshot,
                        $"the permissions of {Options.User} have changed; run the transaction again");
                    await OverAsync(changed);
                    throw TransactionRefusedException.Of(changed);
                }

                _texts.Add(request.Statements is [{ TextBytes: <= KeptTextBytes } first, ..] ? first.Sql : "");
                ReadOnlyMemory<byte> answer = default;
                await desk.Workers.RunAsync(
                    () => answer = forked.Run().Call(call, pieces),
                    pieces is null ? TryHere(forked, run => run.TryCallShallow(call, out answer)) : null);
                if (!forked.IsUnderWay)
                {
                    await OverAsync(SqlAnswerCodec.Decode(answer).FirstFailure ?? TransactionRefusedException.Ended);
                    return answer;
                }

                SqlFailure? why = Options.IsReadOnly && forked.HasWritten
                    ? new SqlFailure(SqlFailure.OfRequest, ResultCode.ReadOnly, "attempt to write a readonly database")
                    : desk.WhyNotKeep(forked.Run().CommandBytes, ref _bytes, Options.Asker);
                if (why is null)
                {
                    HasOnlyRead = !forked.HasWritten;
                    return answer;
                }

                await OverAsync(why);
                throw TransactionRefusedException.Of(why);
            },
            cancellation);
    }

    /// <summary>Makes the command that commits it, with which it's over.</summary>
    /// <returns>Null if there's nothing to commit.</returns>
    /// <exception cref="TransactionRefusedException">
    /// It may not be committed. It stays open if <see cref="IsOpen"/> says so.
    /// </exception>
    internal ValueTask<byte[]?> PrepareAsync(CancellationToken cancellation) => InTurnAsync(
        async forked =>
        {
            byte[]? command = null;
            SqlFailure? why = null;
            if (forked.HasWritten)
            {
                await desk.Workers.RunAsync(
                    () => Prepare(forked.Run()), TryHere(forked, run => run.EndsShallow && Prepare(run)));
            }

            if (why is null || !forked.IsUnderWay)
            {
                await OverAsync(why ?? TransactionRefusedException.Ended, keepsIds: command is not null);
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
        cancellation);

    /// <summary>Rolls it back, if it's open.</summary>
    /// <param name="why">What its user is told that goes on with it; null if it was the user.</param>
    internal async ValueTask EndAsync(SqlFailure? why = null)
    {
        Task turn = _turn.WaitAsync(CancellationToken.None);
        while (why is null && !turn.IsCompleted)
        {
            // Nobody waits for what its statement would find.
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
                // The statement hadn't begun yet.
            }
        }

        await turn;
        try
        {
            await OverAsync(why ?? TransactionRefusedException.Ended);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>It's known how it ended: others may have the rowids that it didn't use.</summary>
    /// <param name="failure">Why it wasn't committed; null if it was, or if nobody knows.</param>
    /// <param name="isCommitted">It was.</param>
    internal void Settle(SqlFailure? failure, bool isCommitted = false)
    {
        Interlocked.Exchange(ref _ids, null)?.Dispose();
        desk.Remove(this);
        if (isCommitted)
        {
            desk.NoteCommitted();
        }

        if (failure is { Code: ResultCode.BusySnapshot })
        {
            desk.NoteConflict(ConflictTable.Find(failure.Message, _texts));
        }
    }

    // To wake another thread and to be woken by it takes longer than most statements do.
    private Func<bool>? TryHere(ForkedSession forked, Func<TransactionRun, bool> work) =>
        Options.MayHoldThread?.Invoke() == true ? () => forked.TryRunShallow(work) : null;

    private async ValueTask<T> InTurnAsync<T>(Func<ForkedSession, ValueTask<T>> work, CancellationToken cancellation)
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
                _forked?.Spoil();
                desk.Failed?.Invoke(lost);
                SqlFailure conflict = Gone($" ({lost.Message})");
                await OverAsync(conflict);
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

    private async ValueTask OverAsync(SqlFailure why, bool keepsIds = false)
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
            // Another transaction may have it from here on.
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
