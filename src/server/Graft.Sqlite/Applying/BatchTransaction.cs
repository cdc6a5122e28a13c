using System.Diagnostics.CodeAnalysis;

namespace Graft.Sqlite;

/// <summary>
/// The SQLite transaction of a batch. Unwraps and authorizes each command, and dispatches it by its kind.
/// </summary>
internal sealed class BatchTransaction : IDisposable
{
    private readonly WriterSession _session;
    private readonly ClusterEngineConfig _engineConfig;
    private readonly AccountStore _accounts;
    private readonly UploadAssembler _loads;
    private readonly EntryExecutor _executor;
    private readonly ChunkedCommandAssembler _parts;
    private readonly BatchEntries _entries;
    private readonly SettingCommands _settings;

    internal BatchTransaction(
        WriterSession session,
        ClusterEngineConfig engineConfig,
        AccountStore accounts,
        UploadAssembler loads,
        EngineUpgrade upgrade,
        ExpensiveStatementCache expensiveStatements,
        CorruptionCheck corruption
    )
    {
        (_session, _engineConfig, _accounts, _loads) = (session, engineConfig, accounts, loads);
        _executor = new EntryExecutor(session);
        _parts = new ChunkedCommandAssembler(session);
        _entries = new BatchEntries(session, _executor, expensiveStatements, corruption);
        _settings = new SettingCommands(session, _entries, accounts);
        Replacement = new ReplacementCommands(session, _entries, engineConfig, loads, upgrade);
    }

    /// <summary>Reports whether the batch replaces the database's file or its engine.</summary>
    internal ReplacementCommands Replacement { get; }

    internal CallExecutor Calls => _executor.Calls;

    private SqlCommandKind LastKind => _session.Rules.LastCommand;

    public void Dispose() => _executor.Dispose();

    /// <summary>Begins an interactive transaction, which stays open until its commit command is applied.</summary>
    /// <returns>Null if the user has other permissions here than in the given account.</returns>
    internal TransactionRun? BeginInteractive(in TransactionHead head, string? user, Account? account)
    {
        if (
            user is not null
            && _accounts.Current.Accounts.GetValueOrDefault(user)?.Rights.ToString() != account?.Rights.ToString()
        )
        {
            return null;
        }

        _entries.Open();
        Calls.Skip([]);
        var run = new TransactionRun(_session, _executor);
        run.BeginInBatch(head, user is null ? null : RightsOf(user));
        return run;
    }

    /// <summary>Applies a command.</summary>
    /// <param name="command">The command, which is retained until the commit.</param>
    /// <param name="at">The command's log position, timestamp and seed.</param>
    /// <returns>The result, which is final once the batch is committed.</returns>
    /// <exception cref="SqliteException">An error local to this node.</exception>
    internal byte[] Apply(ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        _engineConfig.EnsureCurrent();
        if (AuthorizeSender(ref command) is { } rejection)
        {
            return rejection;
        }

        try
        {
            SqlCommandKind kind = SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body, LastKind);
            if (!IsRequest(kind) && kind != SqlCommandKind.As)
            {
                _executor.SettleForeignKeys();
            }

            return kind == SqlCommandKind.Agree ? ResultOf(Replacement.Agree(body))
                : _engineConfig.InForce is null ? _executor.RefuseUnread(ReleasedSqlErrors.NoEngineYet)
                : !_session.ReplicatesEffects && EffectsOnlyCommands.WhyNot(kind, body, _session.Rules) is { } reason
                    ? _executor.RefuseUnread(reason)
                : kind == SqlCommandKind.As
                    ? ApplyAs(SqlCommandCodec.ReadAs(body, out ReadOnlyMemory<byte> inner), inner, at)
                : IsRequest(kind) ? ApplyRequest(kind, body, at, user: null)
                : kind == SqlCommandKind.Vacuum ? ResultOf(Replacement.Vacuum(at))
                : kind == SqlCommandKind.Optimize ? Optimize()
                : kind == SqlCommandKind.Accounts ? ResultOf(_settings.ChangeAccounts(body, at))
                : kind == SqlCommandKind.TimeZone ? ResultOf(_settings.ChangeTimeZone(body))
                : kind == SqlCommandKind.DropTableCascade ? ResultOf(_settings.ChangeDropTableCascade(body))
                : kind == SqlCommandKind.Switch ? Switch(body)
                : kind == SqlCommandKind.ChangeRetention ? ResultOf(_settings.SetChangeRetention(body, at))
                : kind == SqlCommandKind.ExpireChanges ? ResultOf(_settings.ExpireChanges(body, at))
                : kind == SqlCommandKind.Webhooks ? ResultOf(_settings.ChangeWebhooks(body))
                : kind == SqlCommandKind.Setting ? ResultOf(_settings.ChangeSetting(body))
                : kind == SqlCommandKind.Database ? ResultOf(_settings.ChangeDatabase(body))
                : kind == SqlCommandKind.Offer ? ResultOf(Replacement.Offer(body))
                : kind == SqlCommandKind.Renew ? ResultOf(Replacement.Renew(body))
                : kind == SqlCommandKind.LoadRun ? RunLoaded(body, at)
                : CommandParts.Are(kind) ? ApplyPart(kind, body, at, user: null)
                : ResultOf(Replacement.Load(kind, body, at));
        }
        catch (SqlFormatException exception)
        {
            // A client can send arbitrary bytes. Every node sees the same bytes, so this rejection is deterministic.
            return _executor.RefuseUnread(exception.Message);
        }
    }

    /// <summary>
    /// Applies a command on the calling thread if it needs little stack (docs/internals/sqlite.md, K5). Otherwise the
    /// next call must be <see cref="Apply"/> with the same command.
    /// </summary>
    /// <inheritdoc cref="Apply"/>
    internal bool TryApplyShallow(ReadOnlyMemory<byte> command, in AppliedAt at, [NotNullWhen(true)] out byte[]? answer)
    {
        answer = null;
        if (
            _engineConfig.InForce is null
            || AuthorizeSender(ref command) is not null
            || !_executor.Shallow.IsShallow(command)
        )
        {
            return false;
        }

        _engineConfig.EnsureCurrent();
        _entries.Open();
        SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body, LastKind);
        answer = _entries.ApplyShallow(body, at);
        return answer is not null;
    }

    /// <summary>Commits the transaction together with the caller's additional writes.</summary>
    /// <param name="write">Performs those writes.</param>
    internal void Commit(Action<WriterSession> write)
    {
        _entries.Open();
        _session.Hooks.Enter();
        write(_session);
        _session.Commit();
        _entries.Close();
        _settings.Publish();
    }

    /// <summary>
    /// Copies the entries' commands so that the transaction can stay open for more entries. Returns false if the
    /// transaction must be committed now.
    /// </summary>
    /// <exception cref="SqliteException">A file operation failed, so earlier results may be wrong.</exception>
    internal bool TryKeep()
    {
        _session.ThrowIfFileFailed();
        bool isAlone = Replacement.HasIncoming || Replacement.Successor is not null || _settings.HasPending;
        return !isAlone && _entries.TryKeep();
    }

    /// <summary>Rolls back and discards all uncommitted entries.</summary>
    internal void Abandon()
    {
        _session.RollBack();
        _entries.Close();
        _settings.Discard();
    }

    /// <summary>Removes the sender prefix from a command and authorizes the sender.</summary>
    /// <returns>The result that rejects the command, or null if the command may be applied.</returns>
    private byte[]? AuthorizeSender(ref ReadOnlyMemory<byte> command)
    {
        if (!_session.Rules.AuthorizesSenders || !CommandSender.IsPresent(command.Span))
        {
            return null;
        }

        CommandSender sender;
        try
        {
            sender = CommandSender.Read(command, out command);
        }
        catch (SqlFormatException exception)
        {
            return _executor.RefuseUnread(exception.Message);
        }

        if (sender.Authorize(_accounts.Current, command.Span) is not { } error)
        {
            return null;
        }

        // An account with limited access only receives results that are tagged with its name.
        byte[] answer = _executor.RefuseUnread(error, ResultCode.Authorization);
        return sender.HasFullAccess ? answer : SqlAnswerCodec.WithOwner(sender.User, answer);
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
                : _executor.RefuseUnread(_session.Errors.CommandDenied(user));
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
        _entries.Open();
        return _entries.Apply(kind, body, at, user is null ? null : RightsOf(user));
    }

    private StatementRights RightsOf(string user)
    {
        Account? account = _accounts.Current.Accounts.GetValueOrDefault(user);
        return _session.Rules.JudgesOpenedTables
            ? new BytecodePermissionCheck(account, user, isQuery: false)
            : new AuthorizerPermissionCheck(account, user, _session.Triggers());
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
                _entries.Open();
                error = _parts.Begin(size, user, at);
                break;
            case SqlCommandKind.Part when _session.ReplicatesEffects && user is null && CommandParts.IsDiscard(body):
                _entries.Open();
                _parts.Discard(CommandParts.ReadPart(body).Place);
                _loads.ClearIfExpired(at);
                return _executor.DoneResult();
            case SqlCommandKind.Part:
                (long beginIndex, int number, ReadOnlyMemory<byte> bytes) = CommandParts.ReadPart(body);
                _entries.Open();
                error = _parts.Add(beginIndex, number, bytes.Span, user);
                break;
            default:
                long whole = CommandParts.ReadEnd(body);
                _entries.Open();
                error = _parts.Assemble(whole, user, out byte[] command);
                if (error is null)
                {
                    byte[] answer = ApplyWhole(command, at, user);
                    _parts.Forget(whole);
                    return answer;
                }

                break;
        }

        return ResultOf(error);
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

            return _executor.RefuseUnread(_session.Errors.InvalidMultipartCommand);
        }
        catch (SqlFormatException exception)
        {
            return _executor.RefuseUnread(exception.Message);
        }
    }

    // This command is the only entry in its batch, so it never causes other entries to be replayed.
    private byte[] RunLoaded(ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        (ReadOnlyMemory<byte> hash, long stepBudget) = Upload.ReadRun(body, allowsTime: _session.Limits.IsTimed);
        _entries.Open();
        if (_loads.WhyNotRun(hash, at) is { } error)
        {
            return _executor.RefuseUnread(error);
        }

        byte[] answer = _entries.ApplyLoaded(stepBudget, at);
        _loads.Clear();
        return answer;
    }

    private byte[] Optimize()
    {
        _entries.Open();
        PlannerStatistics.Update(_session);
        return _executor.DoneResult();
    }

    // SwitchExecutor has performed the switch, so this command is a repetition.
    private byte[] Switch(ReadOnlyMemory<byte> body)
    {
        SqlCommandCodec.ReadSwitch(body, out _);
        return _executor.DoneResult();
    }

    private byte[] ResultOf(string? error) => error is null ? _executor.DoneResult() : _executor.RefuseUnread(error);
}
