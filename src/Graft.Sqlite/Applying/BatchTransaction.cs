namespace Graft.Sqlite;

/// <summary>
/// The SQLite transaction of a batch. Runs each entry in a savepoint, and keeps the entries in order to replay them
/// after a rollback.
/// </summary>
internal sealed partial class BatchTransaction(
    WriterSession session,
    ClusterEngineConfig engineConfig,
    AccountStore accounts,
    UploadAssembler loads,
    EngineUpgrade upgrade,
    ExpensiveStatementCache expensiveStatements,
    CorruptionCheck corruption
) : IDisposable
{
    private const int LostTransactionsMax = 16;

    // These bound how much has to be replayed if a later statement rolls back the whole transaction.
    private const int KeptEntriesMax = 64;
    private const int KeptBytesMax = 64 * 1024;

    private readonly EntryExecutor _executor = new(session);
    private readonly ChunkedCommandAssembler _parts = new(session);
    private readonly List<Entry> _entries = [];
    private bool _isOpen;
    private bool _changesAccounts;
    private SqlTimeZone? _nextTimeZone;
    private bool? _nextDropTableCascade;
    private bool _hasVacuumed;
    private int _kept;
    private int _keptBytes;

    /// <summary>
    /// Whether a loaded database, or a copy for another engine, is ready to replace the current database at commit.
    /// </summary>
    internal bool HasIncoming { get; private set; }

    /// <summary>
    /// The timestamp of the last entry, by the log's clock, which may be ahead of this node's clock.
    /// </summary>
    internal DateTimeOffset LastTime { get; private set; }

    /// <summary>Allocates rowids to this node's interactive transactions.</summary>
    internal GeneratedIds Ids { get; } = new();

    /// <summary>
    /// The engine that takes over at commit, if the engine changes. Unless <see cref="HasIncoming"/> is set, the new
    /// engine continues with the same file.
    /// </summary>
    internal Engine? Successor { get; private set; }

    /// <summary>
    /// The file that <c>VACUUM</c> creates instead of changing the database; null to vacuum in place.
    /// </summary>
    internal string? VacuumTarget { get; set; }

    /// <inheritdoc cref="CallExecutor.IsCheck"/>
    internal bool IsCheck
    {
        set => _executor.Calls.IsCheck = value;
    }

    private SqlCommandKind LastKind => session.Rules.LastCommand;

    public void Dispose() => _executor.Dispose();

    /// <summary>Returns whether a <c>VACUUM</c> has run since the last call, and clears the flag.</summary>
    internal bool TakeVacuumed()
    {
        (bool was, _hasVacuumed) = (_hasVacuumed, false);
        return was;
    }

    /// <summary>Applies a command.</summary>
    /// <param name="command">The command, which is retained until the commit.</param>
    /// <param name="at">The command's log position, timestamp and seed.</param>
    /// <returns>The result, which is final once the batch is committed.</returns>
    /// <exception cref="SqliteException">An error local to this node.</exception>
    internal byte[] Apply(ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        engineConfig.EnsureCurrent();
        LastTime = at.Time;
        if (AuthorizeSender(ref command) is { } rejection)
        {
            return rejection;
        }

        try
        {
            SqlCommandKind kind = SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body, LastKind);
            return kind == SqlCommandKind.Agree ? Agree(body)
                : engineConfig.InForce is null ? _executor.RefuseUnread(ReleasedSqlErrors.NoEngineYet)
                : !session.ReplicatesEffects && EffectsOnlyCommands.WhyNot(kind, body, session.Rules) is { } reason
                    ? _executor.RefuseUnread(reason)
                : kind == SqlCommandKind.As
                    ? ApplyAs(SqlCommandCodec.ReadAs(body, out ReadOnlyMemory<byte> inner), inner, at)
                : IsRequest(kind) ? ApplyRequest(kind, body, at, user: null)
                : kind == SqlCommandKind.Vacuum ? Vacuum(at)
                : kind == SqlCommandKind.Accounts ? ChangeAccounts(body, at)
                : kind == SqlCommandKind.TimeZone ? ChangeTimeZone(body)
                : kind == SqlCommandKind.DropTableCascade ? ChangeDropTableCascade(body)
                : kind == SqlCommandKind.Switch ? Switch(body)
                : kind == SqlCommandKind.ChangeRetention ? SetChangeRetention(body, at)
                : kind == SqlCommandKind.ExpireChanges ? ExpireChanges(body, at)
                : kind == SqlCommandKind.Webhooks ? ChangeWebhooks(body)
                : kind == SqlCommandKind.Setting ? ChangeSetting(body)
                : kind == SqlCommandKind.Offer ? Offer(body)
                : kind == SqlCommandKind.Renew ? Renew(body)
                : kind == SqlCommandKind.LoadRun ? RunLoaded(body, at)
                : CommandParts.Are(kind) ? ApplyPart(kind, body, at, user: null)
                : Load(kind, body, at);
        }
        catch (SqlFormatException exception)
        {
            // A client can send arbitrary bytes. Every node sees the same bytes, so this rejection is deterministic.
            return _executor.RefuseUnread(exception.Message);
        }
    }

    /// <summary>Commits the transaction together with the caller's additional writes.</summary>
    /// <param name="write">Performs those writes.</param>
    internal void Commit(Action<WriterSession> write)
    {
        Open();
        session.Hooks.Enter();
        write(session);
        session.Commit();
        _isOpen = false;
        ClearEntries();
        if (_changesAccounts)
        {
            _changesAccounts = false;
            accounts.Read(session.Connection);
        }

        if (_nextTimeZone is { } zone)
        {
            _nextTimeZone = null;
            session.SetTimeZone(zone);
        }

        if (_nextDropTableCascade is { } cascades)
        {
            _nextDropTableCascade = null;
            session.DropTableCascade = cascades;
        }
    }

    /// <summary>
    /// Copies the entries' commands so that the transaction can stay open for more entries. Returns false if the
    /// transaction must be committed now.
    /// </summary>
    /// <exception cref="SqliteException">A file operation failed, so earlier results may be wrong.</exception>
    internal bool TryKeep()
    {
        session.ThrowIfFileFailed();
        bool isAlone =
            HasIncoming
            || Successor is not null
            || _changesAccounts
            || _nextTimeZone is not null
            || _nextDropTableCascade is not null;
        if (isAlone || _entries.Count > KeptEntriesMax)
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

    /// <summary>Rolls back and discards all uncommitted entries.</summary>
    internal void Abandon()
    {
        session.RollBack();
        _isOpen = false;
        _changesAccounts = false;
        _nextTimeZone = null;
        _nextDropTableCascade = null;
        ClearEntries();
    }

    private void ClearEntries()
    {
        _entries.Clear();
        (_kept, _keptBytes, _lost) = (0, 0, null);
    }

    private byte[] ApplyAs(string user, ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        byte[] answer;
        try
        {
            SqlCommandKind kind = SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body, LastKind);
            answer =
                IsRequest(kind) ? ApplyRequest(kind, body, at, user)
                : CommandParts.Are(kind) ? ApplyPart(kind, body, at, user)
                : _executor.RefuseUnread(session.Errors.CommandDenied(user));
        }
        catch (SqlFormatException exception)
        {
            answer = _executor.RefuseUnread(exception.Message);
        }

        return SqlAnswerCodec.WithOwner(user, answer);
    }

    private static bool IsRequest(SqlCommandKind kind) =>
        kind is SqlCommandKind.Statements or SqlCommandKind.Transaction;

    private byte[] ApplyRequest(SqlCommandKind kind, ReadOnlyMemory<byte> body, in AppliedAt at, string? user)
    {
        Open();
        var entry = new Entry(kind, body, at, user is null ? null : RightsOf(user));
        ResumeFromShallow(entry);
        byte[] answer = RunToResult(entry);
        Keep(entry, answer);
        return answer;
    }

    private byte[] RunToResult(Entry entry)
    {
        while (true)
        {
            try
            {
                EntryEnd end = Run(entry);
                if (end.Answer is not null)
                {
                    return end.Answer;
                }

                Skip(entry.Skipped, end.Lost!);
            }
            catch (SqliteException corrupt) when (IsOfEntry(corrupt))
            {
                RollBack(entry, corrupt);
            }

            Rebuild();
        }
    }

    private StatementRights RightsOf(string user)
    {
        Account? account = accounts.Current.Accounts.GetValueOrDefault(user);
        return session.Rules.JudgesOpenedTables
            ? new BytecodePermissionCheck(account, user, isQuery: false)
            : new AuthorizerPermissionCheck(account, user, session.Triggers());
    }

    // Each part is the only entry in its batch, like the chunks of an upload. So is the assembled command, which
    // therefore never causes other entries to be replayed.
    private byte[] ApplyPart(SqlCommandKind kind, ReadOnlyMemory<byte> body, in AppliedAt at, string? user)
    {
        string? error;
        switch (kind)
        {
            case SqlCommandKind.PartsBegin:
                int size = CommandParts.ReadBegin(body);
                Open();
                error = _parts.Begin(size, user, at);
                break;
            case SqlCommandKind.Part when session.ReplicatesEffects && user is null && CommandParts.IsDiscard(body):
                Open();
                _parts.Discard(CommandParts.ReadPart(body).Place);
                loads.ClearIfExpired(at);
                return _executor.DoneResult();
            case SqlCommandKind.Part:
                (long beginIndex, int number, ReadOnlyMemory<byte> bytes) = CommandParts.ReadPart(body);
                Open();
                error = _parts.Add(beginIndex, number, bytes.Span, user);
                break;
            default:
                long whole = CommandParts.ReadEnd(body);
                Open();
                error = _parts.Assemble(whole, user, out byte[] command);
                if (error is null)
                {
                    byte[] answer = ApplyWhole(command, at, user);
                    _parts.Forget(whole);
                    return answer;
                }

                break;
        }

        return error is null ? _executor.DoneResult() : _executor.RefuseUnread(error);
    }

    private byte[] ApplyWhole(ReadOnlyMemory<byte> command, in AppliedAt at, string? user)
    {
        try
        {
            SqlCommandKind kind = SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body, LastKind);
            if (IsRequest(kind))
            {
                return ApplyRequest(kind, body, at, user);
            }

            if (
                kind == SqlCommandKind.As
                && user is null
                && SqlCommandCodec.ReadAs(body, out ReadOnlyMemory<byte> inner) is var other
                && IsRequest(SqlCommandCodec.ReadKind(inner, out _, LastKind))
            )
            {
                return ApplyAs(other, inner, at);
            }

            return _executor.RefuseUnread(session.Errors.InvalidMultipartCommand);
        }
        catch (SqlFormatException exception)
        {
            return _executor.RefuseUnread(exception.Message);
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

    // This command is the only entry in its batch, so it never causes other entries to be replayed.
    private byte[] RunLoaded(ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        (ReadOnlyMemory<byte> hash, long stepBudget) = Upload.ReadRun(body, allowsTime: session.Limits.IsTimed);
        Open();
        if (loads.WhyNotRun(hash, at) is { } error)
        {
            return _executor.RefuseUnread(error);
        }

        var entry = new Entry(SqlCommandKind.LoadRun, default, at, rights: null) { StepBudget = stepBudget };
        byte[] answer = RunToResult(entry);
        loads.Clear();
        return answer;
    }

    // Replays the batch's earlier entries, which were rolled back with the transaction. A different result is a bug,
    // and the node must stop.
    private void Rebuild()
    {
        if (!session.Connection.IsAutocommit)
        {
            session.RollBack();
        }

        _isOpen = false;
        session.ReloadStatistics();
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
                    ? new TransactionReplay(_executor.Calls, session.Hooks.OpenIds, session.Rules).Run(
                        entry.Body,
                        entry.At,
                        entry.Skipped
                    )
                : isLoaded ? _executor.RunLoaded(entry.StepBudget, entry.At, entry.Skipped)
                : _executor.Run(entry.Body, entry.At, entry.Skipped, hasLittleStack);
        }
        finally
        {
            session.LimitTo(null);
        }
    }

    // Results don't depend on the statement cache, so an observer may have it cleared.
    private void Announce(in AppliedAt at)
    {
        if (session.Hooks.Observer?.BeginEntry(at.Index, session.Names.Objects) == true)
        {
            session.Cache.Clear();
        }
    }

    // Each upload command is the only entry in its batch, so it is never replayed after another entry's rollback.
    private byte[] Load(SqlCommandKind kind, ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        string? error = null;
        switch (kind)
        {
            case SqlCommandKind.LoadBegin:
                Upload upload = Upload.ReadBegin(body);
                Open();
                loads.Begin(upload, at);
                break;
            case SqlCommandKind.LoadPiece:
                (ReadOnlyMemory<byte> hash, long offset, ReadOnlyMemory<byte> bytes) = Upload.ReadPiece(body);
                Open();
                error = loads.Add(hash, offset, bytes, at);
                break;
            default:
                ReadOnlyMemory<byte> name = Upload.ReadEnd(body);
                Open();
                error = loads.End(name, at);
                HasIncoming = error is null;
                if (HasIncoming)
                {
                    Announce(at);
                    session.Hooks.Observer?.Loaded();
                }

                break;
        }

        return error is null ? _executor.DoneResult() : _executor.RefuseUnread(error);
    }

    private byte[] Vacuum(in AppliedAt at)
    {
        if (_isOpen)
        {
            throw new InvalidOperationException(
                "A VACUUM command must be the only entry in its batch, but the batch's transaction is already open."
            );
        }

        session.ThrowIfFileFailed();
        session.Vfs.SetTime(at.Time);
        Announce(at);
        session.Hooks.BeginEntry(at.Seed);
        session.Hooks.Authorizer.IsVacuuming = true;
        try
        {
            session.Connection.Execute(
                VacuumTarget is { } path
                    ? $"VACUUM INTO '{path.Replace("'", "''", StringComparison.Ordinal)}'"
                    : "VACUUM"
            );
            _hasVacuumed = true;
            session.Hooks.Observer?.Vacuumed();
            session.ThrowIfFileFailed();

            // A cached statement would detect the schema change, but take more steps than a freshly prepared one.
            session.ReloadSchema();
            return _executor.DoneResult();
        }
        catch (SqliteException failed) when (ErrorClass.IsResult(failed.Code, session.Vfs.SawFailure))
        {
            return _executor.RefuseUnread(SqliteMessages.WithoutVacuumSchema(failed.Message));
        }
        finally
        {
            session.Hooks.Authorizer.IsVacuuming = false;
        }
    }

    private void Open()
    {
        if (!_isOpen)
        {
            session.Begin();
            _isOpen = true;
        }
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
