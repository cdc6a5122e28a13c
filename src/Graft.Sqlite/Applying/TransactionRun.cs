using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// A transaction that is open on this node. Its calls run on a private copy of the database, and are recorded with what
/// the client is told. <see cref="Command"/> has every node run them again.
/// </summary>
/// <remarks>One thread at a time, which may be another one for each call.</remarks>
/// <param name="session">
/// A session on the private copy. Nothing else uses it meanwhile, and nothing is ever committed on it.
/// </param>
internal sealed class TransactionRun(WriterSession session) : IDisposable
{
    private readonly EntryExecutor _executor = new(session) { IsForked = true };
    private readonly List<TransactionCall> _calls = [];
    private readonly ForeseenCosts? _foreseen = session.Rules.ReadsAsSqlite ? null : new ForeseenCosts();
    private TransactionHead _head;
    private long? _schemaNumber;
    private bool _mustLearn;

    // The last call was begun on a thread with little stack, and has met long values.
    private bool _isRising;

    /// <summary>
    /// It can take calls and be committed. A refused call ends it, and so does a statement that rolls it back.
    /// </summary>
    internal bool IsOpen { get; private set; }

    /// <summary>
    /// Something may have been written. If not, all that was read is of the state that it began with, and there's
    /// nothing to commit.
    /// </summary>
    internal bool HasWritten => _executor.HasWritten;

    /// <summary>How many steps all calls have taken.</summary>
    internal long StepsTaken => _executor.StepsTaken;

    /// <summary>About how many bytes <see cref="Command"/> has.</summary>
    internal long CommandBytes { get; private set; }

    /// <summary>Whether <see cref="WhyNotCommit"/> and <see cref="RollBack"/> need little stack.</summary>
    internal bool EndsShallow => !_head.ForeignKeysOff && _executor.HasShallowSchema;

    public void Dispose() => _executor.Dispose();

    /// <summary>Whether <see cref="Begin"/> needs little stack: it reads neither the schema nor foreign keys.</summary>
    internal bool BeginsShallow(in TransactionHead head) =>
        !_mustLearn && _schemaNumber == head.SchemaNumber && !head.ForeignKeysOff;

    /// <summary>Begins a transaction.</summary>
    /// <param name="head">What holds for all of its calls.</param>
    /// <param name="rights">What the client may do; null for everything.</param>
    /// <exception cref="SqliteException">The copy can't be read.</exception>
    internal void Begin(in TransactionHead head, StatementRights? rights)
    {
        Invariant.Check(!IsOpen);

        // If this fails, nobody takes the session for one that could begin another transaction.
        IsOpen = true;
        _calls.Clear();
        CommandBytes = 0;
        _head = head with { StepBudget = TransactionCodec.Budget(head.StepBudget) };
        session.Begin();
        if (_mustLearn || (_schemaNumber is { } known && known != head.SchemaNumber))
        {
            session.ReloadStatistics();
            session.LearnTimeZone();
        }

        (_schemaNumber, _mustLearn) = (head.SchemaNumber, false);
        (session.Hooks.Authorizer.Rights, session.Cache.IsPaused) = (rights, rights is not null);
        _executor.BeginCalls(_head, isAgain: false);
    }

    /// <summary>Runs a call and records it.</summary>
    /// <param name="call">
    /// From <see cref="SqlCommandCodec.EncodeCall"/>. It's kept, so nobody changes it any more.
    /// </param>
    /// <param name="pieces">
    /// Takes all but the last piece of an answer without a limit. If the transaction is over, they mean nothing.
    /// </param>
    /// <returns>The answer. If it refuses the call as a whole, the transaction is over.</returns>
    /// <exception cref="SqlFormatException">The call is damaged; nothing has been done.</exception>
    /// <exception cref="SqliteException">The copy can't be read any more. The transaction is lost.</exception>
    internal ReadOnlyMemory<byte> Call(ReadOnlyMemory<byte> call, AnswerPieces? pieces = null)
    {
        Invariant.Check(IsOpen && !call.IsEmpty);
        if (_isRising)
        {
            _isRising = false;
            return EndCall(CallEnd.Rises);
        }

        _executor.LearnSchema();
        if (_foreseen?.WhyNotCall(call, session.Names) is { } costly)
        {
            ReadOnlyMemory<byte> refused = _executor.UndoCalls(ResultCode.TooBig, costly);
            RollBack();
            return refused;
        }

        _executor.Pieces = pieces;
        try
        {
            return Run(new TransactionCall(call));
        }
        finally
        {
            _executor.Pieces = null;
        }
    }

    /// <summary>
    /// Runs a call on any thread, if it needs little stack (docs/internals/sqlite.md, K5). Otherwise <see cref="Call"/>
    /// has to follow with the same call, and nothing in between.
    /// </summary>
    /// <inheritdoc cref="Call" path="/exception"/>
    internal bool TryCallShallow(ReadOnlyMemory<byte> call, out ReadOnlyMemory<byte> answer)
    {
        Invariant.Check(IsOpen && !call.IsEmpty);
        answer = default;
        if (_foreseen is not null || !_executor.IsShallowCall(call))
        {
            return false;
        }

        CallEnd end = BeginCall(new TransactionCall(call));
        _isRising = end == CallEnd.Rises;
        answer = _isRising ? default : EndCall(end);
        return !_isRising;
    }

    /// <summary>The caller's thread goes on with other work.</summary>
    internal void LeaveThread() => session.Hooks.Leave();

    /// <summary>
    /// Asks whether it may be committed, as SQLite does at a <c>COMMIT</c>. If it may not, it stays open, unless
    /// <see cref="IsOpen"/> says otherwise.
    /// </summary>
    /// <returns>Why not; null if it may.</returns>
    /// <exception cref="SqliteException">The copy can't be read any more. The transaction is lost.</exception>
    internal SqlFailure? WhyNotCommit()
    {
        SqlAnswer answer = SqlAnswerCodec.Decode(Run(new TransactionCall(default)));
        if (answer.Refusal is null && answer.FirstFailure is null)
        {
            // The replay asks this at the end anyway.
            _calls.RemoveAt(_calls.Count - 1);
        }

        return answer.Refusal ?? answer.FirstFailure;
    }

    /// <summary>The command that commits it.</summary>
    internal byte[] Command()
    {
        Invariant.Check(IsOpen);
        return TransactionCodec.Encode(_head, _calls);
    }

    /// <summary>Ends it. Another one can begin.</summary>
    internal void RollBack()
    {
        if (Planted.DirtyForkReused && !session.Connection.IsAutocommit && !session.HasOpenForeignKeys())
        {
            session.Commit();
        }

        session.RollBack();
        _mustLearn |= _executor.ForgetCalls() || session.SchemaChanged;
        session.SchemaChanged = false;
        (session.Hooks.Authorizer.Rights, session.Cache.IsPaused) = (null, false);
        session.Connection.KeepsViewsApart = false;
        IsOpen = false;
    }

    private ReadOnlyMemory<byte> Run(TransactionCall call) => EndCall(BeginCall(call));

    private CallEnd BeginCall(TransactionCall call)
    {
        Invariant.Check(IsOpen);
        CallEnd end = _executor.RunCall(call);
        _calls.Add(call);
        return end;
    }

    private ReadOnlyMemory<byte> EndCall(CallEnd end)
    {
        int at = _calls.Count - 1;
        TransactionCall call = _calls[at];
        if (end == CallEnd.Rises)
        {
            call.Level = _executor.Level;
            end = RecordedCalls.Run(_executor, _head, _calls, isAgain: true, out at);
        }

        if (end == CallEnd.Done)
        {
            (call.Digest, call.Told) = (_executor.AnswerDigest, _executor.TakeTold());
            call.Body = session.Hooks.Ids?.Written(call.Body) ?? call.Body;
            CommandBytes += call.Body.Length + call.Told.Length;
            return _executor.TakeAnswer();
        }

        // Run again, a call that was answered before has to be answered alike. If it isn't, the client can't be told
        // more.
        ReadOnlyMemory<byte> answer = end == CallEnd.Differs
            ? _executor.UndoCalls(ResultCode.BusySnapshot, Refusals.Conflict(at, _calls.Count))
            : _executor.TakeAnswer();
        RollBack();
        return answer;
    }
}
