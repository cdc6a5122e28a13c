using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// An interactive transaction on this node. The calls run on a private copy of the database and are recorded with the
/// results that the client saw. <see cref="Command"/> creates the command that replays them at commit.
/// </summary>
/// <remarks>Use from one thread at a time. The thread may differ between calls.</remarks>
/// <param name="session">A session on the private copy: a fork, or the overlay of the leader's executor.</param>
/// <param name="shared">The executor of the session's batch, which the batch disposes; null on a fork.</param>
internal sealed class TransactionRun(WriterSession session, EntryExecutor? shared = null) : IDisposable
{
    // A call that needs a higher value level restarts the transaction. After this many restarts, each call starts at
    // the previous call's level, so that the time stays linear. That multiplies the cost of steps, so a transaction
    // without a time limit, which has a step budget instead, restarts more often first.
    private const int TimedRestartsMax = 2;
    private const int RestartsMax = 16;

    private readonly EntryExecutor _executor = shared ?? new(session, isForked: true);
    private readonly List<TransactionCall> _calls = [];
    private TransactionHead _head;
    private long? _schemaNumber;
    private bool _mustReload;
    private int _restarts;

    /// <summary>
    /// Whether the transaction accepts calls and can be committed. False after a rejected call, or after a statement
    /// that rolls back the transaction.
    /// </summary>
    internal bool IsOpen { get; private set; }

    /// <summary>
    /// Whether the transaction may have written, other than to temporary tables. If not, all reads came from the
    /// initial snapshot and there is nothing to commit.
    /// </summary>
    internal bool HasWritten => _executor.Calls.HasWritten;

    /// <summary>Whether a commit has something to apply, to return or to reject.</summary>
    internal bool NeedsCommit =>
        HasWritten || _executor.Calls.MustReturnTemporary || _executor.Calls.WhyNotDiscardTemporary is not null;

    /// <summary>Whether a deferred foreign key is violated.</summary>
    internal bool HasOpenForeignKeys => IsOpen && session.HasOpenForeignKeys();

    /// <inheritdoc cref="CallExecutor.FirstFailure"/>
    internal SqlFailure? CallFailure => _executor.Calls.FirstFailure;

    /// <summary>The total steps of all calls.</summary>
    internal long StepsTaken => _executor.StepsTaken;

    /// <summary>An upper bound on the size of the calls in <see cref="Command"/>.</summary>
    internal long CommandBytes { get; private set; }

    /// <summary>The calls that have been recorded.</summary>
    internal IReadOnlyList<TransactionCall> Calls => _calls;

    /// <inheritdoc cref="IdSource.Inserted"/>
    internal IReadOnlyList<IdRun> Inserted => session.Hooks.Ids?.Inserted.Runs ?? [];

    /// <inheritdoc cref="TransactionHead.IsCheap"/>
    internal bool IsCheap => session.Rules.MarksCheapCommits && StepsTaken < ExpensiveStatementCache.StepsMin;

    /// <summary>
    /// Whether a replay of <see cref="Command"/> would write the same pages. A restart changes free pages, and only a
    /// replay records the gaps that reserved rowids leave.
    /// </summary>
    internal bool EqualsReplay => _restarts == 0 && _calls.TrueForAll(static call => call.Ids.Runs.Count == 0);

    public void Dispose() => _executor.Dispose();

    /// <summary>Begins a transaction.</summary>
    /// <param name="head">The settings for all calls.</param>
    /// <param name="rights">The client's permissions; null if unrestricted.</param>
    /// <exception cref="SqliteException">The copy cannot be read.</exception>
    internal void Begin(in TransactionHead head, StatementRights? rights)
    {
        Invariant.Check(!IsOpen);

        // Set this first, so that after a failure below the session is not reused for another transaction.
        IsOpen = true;
        session.Begin();
        IndexSettings indexes = session.Hooks.Settings;
        if (_mustReload || indexes.MayHaveChanged || (_schemaNumber is { } known && known != head.SchemaNumber))
        {
            session.RestartWithNewSchema();
            session.LoadTimeZone();
        }

        (_schemaNumber, _mustReload) = (head.SchemaNumber, false);
        session.Limits.Size?.Reload();
        session.Clock.Reload();
        BeginInBatch(head, rights);
    }

    /// <summary>Begins a transaction inside the session's open SQLite transaction.</summary>
    internal void BeginInBatch(in TransactionHead head, StatementRights? rights)
    {
        _calls.Clear();
        (IsOpen, CommandBytes, _restarts) = (true, 0, 0);
        _head = head with { StepBudget = TransactionCodec.Budget(head.StepBudget) };
        session.Limits.Size?.LimitFile();
        session.LimitTo(rights);
        _executor.Calls.BeginCalls(_head, isAgain: false);
    }

    /// <summary>Runs a call and records it.</summary>
    /// <param name="call">
    /// The encoded call (<see cref="SqlCommandCodec"/>), which is retained and must not be modified afterwards.
    /// </param>
    /// <param name="pieces">
    /// Receives all but the last chunk of an unlimited result. Discard the chunks if the call aborts the transaction.
    /// </param>
    /// <param name="now">The current time; null for the time at which the transaction began.</param>
    /// <returns>The result. If the whole call is rejected, the transaction is aborted.</returns>
    /// <exception cref="SqlFormatException">The call is malformed; nothing was executed.</exception>
    /// <exception cref="SqliteException">The copy can no longer be read. The transaction is lost.</exception>
    internal ReadOnlyMemory<byte> Call(ReadOnlyMemory<byte> call, ResultChunks? pieces = null, CallTime? now = null)
    {
        Invariant.Check(IsOpen && !call.IsEmpty);
        _executor.Calls.UpdateSchema();
        _executor.Calls.Pieces = pieces;
        try
        {
            bool keepsLevel = _restarts >= (session.Limits.IsTimed ? TimedRestartsMax : RestartsMax);
            int level = keepsLevel && _calls is [.., var last] ? last.Level : 0;
            CallTime? time = session.Clock.Choose(now ?? new CallTime(_head.Time, TimeOrder.None));
            return Run(new TransactionCall(call) { Level = level, Time = time });
        }
        finally
        {
            _executor.Calls.Pieces = null;
        }
    }

    /// <summary>
    /// Checks whether the transaction can be committed, as SQLite does at <c>COMMIT</c>. After a failed check,
    /// <see cref="IsOpen"/> indicates whether the transaction is still open.
    /// </summary>
    /// <returns>The error that prevents the commit; null if the transaction can be committed.</returns>
    /// <exception cref="SqliteException">The copy can no longer be read. The transaction is lost.</exception>
    internal SqlFailure? WhyNotCommit()
    {
        SqlAnswer answer = SqlAnswerCodec.Decode(Run(new TransactionCall(default)));
        if (answer.Refusal is null && answer.FirstFailure is null)
        {
            // Don't record the check: the replay performs the same check at the end anyway.
            _calls.RemoveAt(_calls.Count - 1);
        }

        return answer.Refusal ?? answer.FirstFailure;
    }

    /// <summary>Encodes the command that commits the transaction.</summary>
    internal byte[] Command()
    {
        Invariant.Check(IsOpen);
        return TransactionCodec.Encode(_head with { IsCheap = IsCheap }, _calls);
    }

    /// <summary>
    /// Returns the result of a commit that changes only temporary objects, and so needs no command. Call after
    /// <see cref="WhyNotCommit"/>.
    /// </summary>
    internal byte[] LocalResult() => _executor.Calls.CommitResult();

    /// <summary>Undoes all calls, and repeats those that the transaction made on this or another copy.</summary>
    /// <returns>The conflict, if a result differs. The caller must then roll back.</returns>
    /// <exception cref="SqliteException">The copy can no longer be read. The transaction is lost.</exception>
    internal SqlFailure? Replay(IReadOnlyList<TransactionCall> calls)
    {
        _executor.Calls.UndoCalls(ResultCode.Abort, "");
        _calls.Clear();
        _calls.AddRange(calls);
        CommandBytes = calls.Sum(TransactionCodec.SizeOf);
        if (RecordedCalls.Run(_executor.Calls, _head, _calls, isAgain: false, out int at) == CallEnd.Done)
        {
            return null;
        }

        return new SqlFailure(
            SqlFailure.OfRequest,
            ResultCode.BusySnapshot,
            _executor.Calls.DescribeConflict(at, calls.Count)
        );
    }

    /// <summary>Rolls back the transaction so that another can begin.</summary>
    internal void RollBack()
    {
        session.RollBack();
        _mustReload |= _executor.Calls.ForgetCalls() || session.SchemaChanged;
        session.SchemaChanged = false;
        session.LimitTo(null);
        IsOpen = false;
    }

    // The explanation depends on this node, so it is added after the digest has been computed.
    private ReadOnlyMemory<byte> ExplainMissingTable(ReadOnlyMemory<byte> answer)
    {
        if (
            !_executor.Calls.HasFailed
            || _executor.Calls.HasConnection
            || session.Temporary.Recent is not { } recent
            || session.Temporary.IsUsed
            || session.Hooks.Authorizer.Rights is not null
            || SqlAnswerCodec.Decode(answer) is not { Results: [SqlFailure failure] } decoded
            || recent.Explain(failure.Message) is not { } explained
        )
        {
            return answer;
        }

        using var writer = new SqlAnswerWriter();
        writer.Begin(SqlFormat.CommandAnswerBytesMax);
        writer.WriteFailure(failure.Item, failure.Code, NameText.Bytes(explained));
        return writer.End(decoded.Steps);
    }

    // Hundreds of transactions may be waiting for their clients, each with its own caches.
    private void ReleaseMemory()
    {
        MemoryScope.ThrowIfRefused();
        session.Measure.ReleaseMemory();
        if (MemoryScope.Current is { MustReleaseCaches: true })
        {
            session.Cache.Clear();
            session.Connection.ReleasePages();
        }
    }

    private ReadOnlyMemory<byte> Run(TransactionCall call)
    {
        Invariant.Check(IsOpen);
        CallEnd end = _executor.Calls.RunCall(call);
        _calls.Add(call);
        int at = _calls.Count - 1;
        if (end == CallEnd.Rises)
        {
            _restarts++;
            call.Level = _executor.Calls.Level;
            end = RecordedCalls.Run(_executor.Calls, _head, _calls, isAgain: true, out at);
        }

        if (end == CallEnd.Done)
        {
            (call.Digest, call.RecordedResults) = (_executor.Calls.AnswerDigest, _executor.Calls.TakeRecorded());
            call.Body = session.Hooks.Ids?.Written(call.Body) ?? call.Body;
            CommandBytes += TransactionCodec.SizeOf(call);
            if (session.Temporary.IsUsed)
            {
                session.Temporary.Recent?.Scan(call.Body.Span);
            }

            ReleaseMemory();
            return ExplainMissingTable(_executor.Calls.TakeAnswer());
        }

        // On a retry, earlier calls must produce the results that the client already saw. Otherwise the transaction
        // cannot continue.
        ReadOnlyMemory<byte> answer =
            end == CallEnd.Differs
                ? _executor.Calls.UndoCalls(ResultCode.BusySnapshot, session.Errors.ResultConflict(at, _calls.Count))
                : _executor.Calls.TakeAnswer();
        RollBack();
        return answer;
    }
}
