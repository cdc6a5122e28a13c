namespace Graft.Sqlite;

/// <summary>
/// The requests in a batch's open transaction. Runs each in a savepoint, and keeps them in order to replay them if a
/// later one rolls back the transaction.
/// </summary>
/// <remarks>Call <see cref="Open"/> before running a request.</remarks>
internal sealed class BatchEntries(
    WriterSession session,
    EntryExecutor executor,
    ExpensiveStatementCache expensiveStatements,
    CorruptionCheck corruption
)
{
    private const int LostTransactionsMax = 16;

    // These bound how much has to be replayed if a later statement rolls back the whole transaction.
    private const int KeptEntriesMax = 64;
    private const int KeptBytesMax = 64 * 1024;

    private readonly List<Entry> _entries = [];
    private int _kept;
    private int _keptBytes;

    // The statement that rolled back the transaction when ApplyShallow attempted the command that Apply runs next.
    private SkippedStatement? _lost;

    // The corruption error that SQLite reported when ApplyShallow attempted the command that Apply runs next.
    private SqliteException? _corrupt;

    internal bool IsOpen { get; private set; }

    // Whether the schema needs no reload after the last entry has rolled back the transaction. In older rule sets, the
    // reload also drops the index options that earlier rollbacks left, which affects results.
    private bool IsSchemaIntact =>
        session.Rules.ResetsIndexOptions && _entries.Count == 0 && !session.SchemaChanged && executor.UsedOnlyRows;

    /// <summary>Begins the transaction, unless it is already open.</summary>
    internal void Open()
    {
        if (!IsOpen)
        {
            session.Begin();
            IsOpen = true;
        }
    }

    /// <summary>Forgets the entries. Call after the session has committed or rolled back the transaction.</summary>
    internal void Close()
    {
        IsOpen = false;
        _entries.Clear();
        (_kept, _keptBytes, _lost) = (0, 0, null);
    }

    /// <summary>Runs a request and returns its result.</summary>
    internal byte[] Apply(SqlCommandKind kind, ReadOnlyMemory<byte> body, in AppliedAt at, StatementRights? rights)
    {
        var entry = new Entry(kind, body, at, rights);
        ResumeFromShallow(entry);
        byte[] answer = RunToResult(entry);
        Keep(entry, answer);
        return answer;
    }

    /// <summary>Attempts a request on a thread that has a default-sized stack.</summary>
    /// <returns>The result, or null if the next call must be <see cref="Apply"/> with the same request.</returns>
    internal byte[]? ApplyShallow(ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        byte[]? answer = null;
        var entry = new Entry(SqlCommandKind.Statements, body, at, rights: null);
        try
        {
            (answer, _lost) = Run(entry, hasLittleStack: true);
        }
        catch (SqliteException corrupt) when (IsOfEntry(corrupt))
        {
            _corrupt = corrupt;
        }
        finally
        {
            WriterHooks.Leave();
        }

        if (answer is not null)
        {
            Keep(entry, answer);
        }

        return answer;
    }

    /// <summary>Runs the uploaded script. It isn't kept for replay, so it must be the batch's only entry.</summary>
    internal byte[] ApplyLoaded(long stepBudget, in AppliedAt at) =>
        RunToResult(new Entry(SqlCommandKind.LoadRun, default, at, rights: null) { StepBudget = stepBudget });

    /// <summary>Copies the entries' commands. Returns false if they are too many or too large to keep.</summary>
    internal bool TryKeep()
    {
        if (_entries.Count > KeptEntriesMax)
        {
            return false;
        }

        for (; _kept < _entries.Count; _kept++)
        {
            _keptBytes += _entries[_kept].Body.Length;
            if (_keptBytes > KeptBytesMax)
            {
                return false;
            }

            _entries[_kept].Keep();
        }

        return true;
    }

    // Results don't depend on the statement cache, so an observer may have it cleared.
    internal void Announce(in AppliedAt at)
    {
        if (session.Hooks.Observer?.BeginEntry(at.Index, session.Names.Objects) == true)
        {
            session.Cache.Clear();
        }
    }

    private byte[] RunToResult(Entry entry)
    {
        while (true)
        {
            bool keepsSchema = false;
            try
            {
                EntryEnd end = Run(entry);
                if (end.Answer is not null)
                {
                    return end.Answer;
                }

                Skip(entry.Skipped, end.Lost!);
                keepsSchema = IsSchemaIntact;
            }
            catch (SqliteException corrupt) when (IsOfEntry(corrupt))
            {
                RollBack(entry, corrupt);
            }

            Rebuild(keepsSchema);
        }
    }

    private EntryEnd Run(Entry entry, bool hasLittleStack = false)
    {
        Announce(entry.At);

        // The statements of an uploaded script do not repeat, so don't cache them.
        bool isLoaded = entry.Kind == SqlCommandKind.LoadRun;
        session.LimitTo(entry.Rights, skipsCache: isLoaded);
        try
        {
            if (entry.NeedsIndexes)
            {
                entry.Unbuilt = IndexRepair.Rebuild(session.Connection, session.Rules, session.Errors);
            }

            return entry.Kind == SqlCommandKind.Transaction
                    ? new TransactionReplay(executor.Calls, session).Run(entry.Body, entry.At, entry.Skipped)
                : isLoaded ? executor.RunLoaded(entry.StepBudget, entry.At, entry.Skipped)
                : executor.Run(entry.Body, entry.At, entry.Skipped, hasLittleStack);
        }
        finally
        {
            session.LimitTo(null);
        }
    }

    private void Keep(Entry entry, byte[] answer)
    {
        if (entry.Kind == SqlCommandKind.Statements)
        {
            expensiveStatements.Record(entry.Body, executor.StepsTaken);
        }

        entry.Answer = answer;
        _entries.Add(entry);
    }

    // Rebuilds the transaction if it was rolled back during a shallow attempt at this command.
    private void ResumeFromShallow(Entry entry)
    {
        if (_lost is { } lost)
        {
            _lost = null;
            Skip(entry.Skipped, lost);
            Rebuild(IsSchemaIntact);
        }
        else if (_corrupt is { } corrupt)
        {
            _corrupt = null;
            RollBack(entry, corrupt);
            Rebuild(keepsSchema: false);
        }
    }

    // Each statement that rolls back the transaction restarts the batch. Without a limit, one request containing many
    // such statements would stall every node for hours.
    private void Skip(List<SkippedStatement> skipped, SkippedStatement lost) =>
        skipped.Add(
            skipped.Count < LostTransactionsMax
                ? lost
                : lost with
                {
                    Ordinal = SkippedStatement.Whole,
                    Code = ResultCode.Abort,
                    Message = session.Errors.TooManyRollbacks,
                    FailsAlone = false,
                }
        );

    // Replays the batch's earlier entries, which were rolled back with the transaction. A different result is a bug,
    // and the node must stop.
    private void Rebuild(bool keepsSchema)
    {
        if (!session.Connection.IsAutocommit)
        {
            session.RollBack();
        }

        IsOpen = false;
        if (keepsSchema)
        {
            // See CallExecutor.ForgetCalls.
            session.Cache.Clear();
        }
        else
        {
            session.ReloadStatistics();
        }

        Open();
        foreach (Entry entry in _entries)
        {
            EntryEnd end = Run(entry);
            if (end.Answer is null || !end.Answer.AsSpan().SequenceEqual(entry.Answer))
            {
                throw new InvalidOperationException(
                    $"Nondeterministic result: entry {entry.At.Index} was reapplied because a later entry rolled "
                        + "back the batch's transaction, and returned a different result than before."
                );
            }
        }
    }

    // These errors reject an entry instead of halting the node: corruption errors that SQLite reports although the file
    // is intact (docs/internals/sqlite.md, J7), and errors of Graft's own SQL on the client's schema (section 8).
    private bool IsOfEntry(SqliteException exception) =>
        exception.IsOfIndex
        || ((CorruptionCheck.IsCorruption(exception) || IsOfSchema(exception)) && !session.Vfs.SawFailure);

    // If this node's file is corrupt, the schema is still malformed after the rollback, and Rebuild throws before the
    // entry's result is returned.
    private static bool IsOfSchema(SqliteException exception) =>
        ErrorClass.FollowsFromData(exception.Code) || CorruptionCheck.IsNotUnderstood(exception);

    /// <summary>
    /// Rolls back the batch when a full-text index cannot write an entry's changes, or SQLite reports corruption during
    /// the entry. A transaction cannot be committed after such an error (SQLITE_CorruptRdOnly in SQLite's vdbe.c).
    /// </summary>
    /// <remarks>
    /// If indexes are inconsistent with their tables, they are rebuilt before the entry is retried. If all nodes loaded
    /// such indexes, all nodes rebuild them. If only this node has an inconsistent index, the rebuild gives this node
    /// the same result as the others. If the entry fails again and the file is intact, the error is a deterministic
    /// result of the statement and the state.
    /// </remarks>
    /// <exception cref="SqliteException">The file is corrupt.</exception>
    private void RollBack(Entry entry, SqliteException exception)
    {
        session.RollBack();
        session.Hooks.Ids?.EndCall();
        executor.Calls.ForgetCalls();
        if (exception.IsOfIndex)
        {
            Refuse(entry, exception.Code, session.Errors.CorruptFullTextIndex(exception.Message));
            return;
        }

        if (IsOfSchema(exception))
        {
            Refuse(entry, ResultCode.Error, SqlErrors.UncheckableSchema(exception.Message));
            return;
        }

        // Without a completed check, this node could reject an entry that the other nodes repair and apply.
        if (corruption.Check(session.Rules) is not null || corruption.IsInconclusive)
        {
            throw exception;
        }

        corruption.TakeRepair();
        entry.NeedsIndexes |= corruption.HasBadIndexes;
        if (entry.SawCorruption)
        {
            Refuse(entry, exception.Code, session.Errors.NotApplied(entry.Unbuilt ?? exception.Message));
        }

        entry.SawCorruption = true;
    }

    private static void Refuse(Entry entry, int code, string reason)
    {
        entry.Skipped.Clear();
        entry.Skipped.Add(new SkippedStatement(SkippedStatement.Whole, code, reason, 0, default));
    }

    private sealed class Entry(SqlCommandKind kind, ReadOnlyMemory<byte> body, AppliedAt at, StatementRights? rights)
    {
        internal SqlCommandKind Kind { get; } = kind;

        internal StatementRights? Rights { get; } = rights;

        internal ReadOnlyMemory<byte> Body { get; private set; } = body;

        internal AppliedAt At { get; } = at;

        internal List<SkippedStatement> Skipped { get; } = [];

        /// <summary>The step budget of an uploaded script.</summary>
        internal long StepBudget { get; init; }

        /// <summary>Whether all indexes must be rebuilt before the entry runs.</summary>
        internal bool NeedsIndexes { get; set; }

        /// <summary>The reason an index could not be rebuilt.</summary>
        internal string? Unbuilt { get; set; }

        /// <summary>Whether SQLite has already reported corruption once for this entry.</summary>
        internal bool SawCorruption { get; set; }

        internal byte[]? Answer { get; set; }

        /// <summary>Copies the command, whose buffer is valid only until the batch has been applied.</summary>
        internal void Keep() => Body = Body.ToArray();
    }
}
