using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// An interactive transaction on this node. The calls run on a private copy of the database and are recorded with the
/// results that the client saw. <see cref="Command"/> creates the command that replays them at commit.
/// </summary>
/// <remarks>Use from one thread at a time. The thread may differ between calls.</remarks>
/// <param name="session">
/// A session on the private copy, used exclusively by this object. The session never commits.
/// </param>
internal sealed class TransactionRun(WriterSession session) : IDisposable
{
    // Each check replays all calls so far on the leader's executor, so only small transactions are checked.
    private const int CheckedCallsMax = 8;
    private const long CheckedStepsMax = 100_000;
    private const long CheckedBytesMax = 256 << 10;

    private readonly EntryExecutor _executor = new(session, isForked: true);
    private readonly List<TransactionCall> _calls = [];
    private readonly CompileCostPrecheck? _costPrecheck = session.Rules.ReadsAsSqlite
        ? null
        : new CompileCostPrecheck();
    private TransactionHead _head;
    private long? _schemaNumber;
    private bool _mustReload;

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

    /// <summary>The total steps of all calls.</summary>
    internal long StepsTaken => _executor.StepsTaken;

    /// <summary>The approximate size of <see cref="Command"/> in bytes.</summary>
    internal long CommandBytes { get; private set; }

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
        _calls.Clear();
        CommandBytes = 0;
        _head = head with { StepBudget = TransactionCodec.Budget(head.StepBudget) };
        session.Begin();
        if (_mustReload || (_schemaNumber is { } known && known != head.SchemaNumber))
        {
            session.ReloadStatistics();
            session.LoadTimeZone();
        }

        (_schemaNumber, _mustReload) = (head.SchemaNumber, false);
        session.LimitTo(rights);
        _executor.Calls.BeginCalls(_head, isAgain: false);
    }

    /// <summary>Runs a call and records it.</summary>
    /// <param name="call">
    /// The output of <see cref="SqlCommandCodec.EncodeCall"/>, which is retained and must not be modified afterwards.
    /// </param>
    /// <param name="pieces">
    /// Receives all but the last chunk of an unlimited result. Discard the chunks if the call aborts the transaction.
    /// </param>
    /// <returns>The result. If the whole call is rejected, the transaction is aborted.</returns>
    /// <exception cref="SqlFormatException">The call is malformed; nothing was executed.</exception>
    /// <exception cref="SqliteException">The copy can no longer be read. The transaction is lost.</exception>
    internal ReadOnlyMemory<byte> Call(ReadOnlyMemory<byte> call, ResultChunks? pieces = null)
    {
        Invariant.Check(IsOpen && !call.IsEmpty);
        _executor.Calls.UpdateSchema();
        if (_costPrecheck?.WhyNotCall(call, session.Names) is { } reason)
        {
            ReadOnlyMemory<byte> rejection = _executor.Calls.UndoCalls(ResultCode.TooBig, reason);
            RollBack();
            return rejection;
        }

        _executor.Calls.Pieces = pieces;
        try
        {
            return Run(new TransactionCall(call));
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
        bool isCheap = session.Rules.MarksCheapCommits && StepsTaken < ExpensiveStatementCache.StepsMin;
        return TransactionCodec.Encode(_head with { IsCheap = isCheap }, _calls);
    }

    /// <summary>
    /// Returns the result of a commit that changes only temporary objects, and so needs no command. Call after
    /// <see cref="WhyNotCommit"/>.
    /// </summary>
    internal byte[] LocalResult() => _executor.Calls.CommitResult();

    /// <summary>Returns the calls that have been recorded.</summary>
    internal TransactionCall[] CopyCalls() => [.. _calls];

    /// <summary>Encodes a commit of the calls so far, for <see cref="ICheckingExecutor.Check"/>.</summary>
    /// <param name="user">The user whose permissions apply, or null for full access.</param>
    /// <returns>Null if the last call failed, or if the transaction is too large to check.</returns>
    internal byte[]? CheckCommand(string? user) =>
        IsOpen
        && !_executor.Calls.HasFailed
        && _calls.Count <= CheckedCallsMax
        && StepsTaken <= CheckedStepsMax
        && CommandBytes <= CheckedBytesMax
            ? TransactionCodec.Encode(
                _head with
                {
                    User = user,
                    TimeLimit = default,
                    StepBudget = Math.Min(_head.StepBudget, 2 * CheckedStepsMax),
                },
                _calls
            )
            : null;

    /// <summary>Repeats the calls that the transaction made on an older copy. Call before any other call.</summary>
    /// <returns>The conflict, if a result differs. The transaction has then been rolled back.</returns>
    /// <exception cref="SqliteException">The copy can no longer be read. The transaction is lost.</exception>
    internal SqlFailure? Replay(TransactionCall[] calls)
    {
        _executor.Calls.UndoCalls(ResultCode.Abort, "");
        _calls.AddRange(calls);
        CommandBytes = calls.Sum(static call => (long)call.Body.Length + call.RecordedResults.Length);
        if (RecordedCalls.Run(_executor.Calls, _head, _calls, isAgain: false, out int at) == CallEnd.Done)
        {
            return null;
        }

        RollBack();
        return new SqlFailure(
            SqlFailure.OfRequest,
            ResultCode.BusySnapshot,
            session.Errors.ResultConflict(at, calls.Length)
        );
    }

    /// <summary>Rolls back the transaction so that another can begin.</summary>
    internal void RollBack()
    {
        if (Planted.DirtyForkReused && !session.Connection.IsAutocommit && !session.HasOpenForeignKeys())
        {
            session.Commit();
        }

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
            call.Level = _executor.Calls.Level;
            end = RecordedCalls.Run(_executor.Calls, _head, _calls, isAgain: true, out at);
        }

        if (end == CallEnd.Done)
        {
            (call.Digest, call.RecordedResults) = (_executor.Calls.AnswerDigest, _executor.Calls.TakeRecorded());
            call.Body = session.Hooks.Ids?.Written(call.Body) ?? call.Body;
            CommandBytes += call.Body.Length + call.RecordedResults.Length;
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
