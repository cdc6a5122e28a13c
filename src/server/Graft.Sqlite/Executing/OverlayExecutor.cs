using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// Executes SQL commands on the leader, each in its own transaction on a private overlay, and turns the changed pages
/// into effects (docs/internals/sqlite-effects.md).
/// </summary>
internal sealed partial class OverlayExecutor : SqlExecutor
{
    private readonly ConnectionFactory _factory;
    private readonly PageScratch _scratch;
    private readonly SpeculativePages _pages;
    private readonly DeltaWriter _deltas;
    private readonly CorruptionCheck _corruption;
    private WriterPages? _writerPages;
#pragma warning disable CA2213 // Disposed by the check that opens it, and kept for its failure.
    private ReaderPages? _checkedPages;
#pragma warning restore CA2213
    private ExecutorConnection? _connection;

    // Whether the connection counts toward ExecutorHost.Idle.
    private bool _isIdle;

    internal OverlayExecutor(ExecutorHost host, Func<ExecutorPin> pin, ExecutionId last, int partBytesMax)
        : base(host, partBytesMax)
    {
        _factory = Files.Open(host.Engine);
        _scratch = new PageScratch(_factory, new TemporaryBudget(long.MaxValue, host.Space) { IsForWrite = true });
        _pages = new SpeculativePages(pin, last, _scratch)
        {
            MemoryBytesMax = MemoryShares.Of(host.Memory?.Shares.Total).Buffers,
            Shared = host.SharedPages,
        };
        _deltas = new DeltaWriter(_pages, partBytesMax);
        _corruption = new CorruptionCheck(OpenToCheck, host.Time);
    }

    /// <summary>The database after the last execution. Readable only while the version beneath is pinned.</summary>
    internal IPageSource Pages => _pages.Overlay;

    internal SqlRules Rules => Host.Engine.Rules;

    internal ExtensionSet Extensions => Host.Extensions;

    /// <inheritdoc cref="WriterPages.JournalMemoryBytes"/>
    internal int JournalMemoryBytes => _writerPages?.JournalMemoryBytes ?? 0;

    /// <summary>The seed of the next command's UUIDs, if its execution repeats a logged one.</summary>
    internal UInt128? RecordedUuidSeed { get; set; }

    protected override void Prepare(ReadOnlyMemory<byte> command)
    {
        _pages.Refresh();
        if (_hosted?.IsCommittedBy(FindHeld(command) ?? command) == false)
        {
            RollBackHosted();
        }
    }

    protected override void Pause()
    {
        if (Host.Idle is { } idle && IsUsable && _connection is not null && _hosted is null && !_isIdle)
        {
            _isIdle = idle.TryKeep(isFirst: true);
            if (!_isIdle)
            {
                CloseConnection();
            }
        }

        _pages.Unpin();
    }

    protected override void Trim()
    {
        if (IsUsable && _hosted is null)
        {
            CloseConnection();

            // This frees the layers of the last executions.
            _pages.Refresh();
            _pages.Unpin();
        }
    }

    protected override Execution Run(ExecutionId id, ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        SqlCommandKind kind = SqlCommandCodec.PeekOwnKind(command);
        bool retires = DatabaseChange.Retires(command.Span);
        try
        {
            // Later commands wait for a new executor, so that only a committed retirement rejects them.
            Execution execution = RunOrDetach(id, command, kind, at);
            return retires ? execution with { EndsExecutor = true } : execution;
        }
        catch (SqliteException full)
            when (full.Code == ResultCode.Full
                && _connection?.Session.Limits.Size is { IsOn: true } limit
                && FindFileFailure() == default
            )
        {
            return Abort(
                id,
                command,
                new SqlFailure(SqlFailure.OfRequest, full.Code, DatabaseErrors.Full(limit.State))
            );
        }
    }

    private Execution Abort(ExecutionId id, ReadOnlyMemory<byte> command, SqlFailure failure)
    {
        Discard();
        Files.Replacement.Clear();
        return Fail(id, command, failure);
    }

    private Execution RunOrDetach(ExecutionId id, ReadOnlyMemory<byte> command, SqlCommandKind kind, in AppliedAt at)
    {
        if (_detached is not null && kind is SqlCommandKind.LoadPiece or SqlCommandKind.LoadEnd)
        {
            return RunDetached(id, command, kind, at);
        }

        try
        {
            return Run(id, command, kind, at);
        }
        catch (SqliteException damage) when (IsUpload(kind) && IsDamage(damage) && !FindFileFailure().SawFailure)
        {
            // Loading a database is the remedy for damage, and must not depend on the damaged pages.
            Host.ReportDamage(damage.Message);
            Discard();
            if (kind == SqlCommandKind.LoadBegin)
            {
                Detach();
                return RunDetached(id, command, kind, at);
            }

            FreePages.Abandon(_pages.Overlay);
            return Run(id, command, kind, at);
        }
    }

    protected override Execution Fail(ExecutionId id, ReadOnlyMemory<byte> command, SqlFailure failure)
    {
        // An account with limited access only receives results that are tagged with its name.
        byte[] result = SqlAnswerCodec.EncodeFailure(failure);
        return _deltas.WriteNothing(
            id,
            SqlWire.UserOf(command) is { } user ? SqlAnswerCodec.WithOwner(user, result) : result
        );
    }

    protected override FileFailure FindFileFailure()
    {
        FileFailure scratch = base.FindFileFailure();
        return new FileFailure(
            scratch.SawFailure || _writerPages?.Factory.SawFailure == true,
            scratch.IsOutOfSpace || _writerPages?.IsOutOfSpace == true,
            _writerPages?.Failure ?? _checkedPages?.Failure
        );
    }

    // The connection's cache and settings may include the discarded changes, so the next execution opens a new one.
    protected override void Discard()
    {
        CloseConnection();
        _pages.Discard();
        _detached?.Discard();
    }

    protected override void Close()
    {
        CloseConnection();
        EndDetached();
        _pages.Dispose();
        _factory.Dispose();
    }

    private static bool IsUpload(SqlCommandKind kind) => kind is SqlCommandKind.LoadBegin or SqlCommandKind.LoadPiece;

    private static bool ChangesSettings(SqlCommandKind kind) =>
        kind
            is SqlCommandKind.Accounts
                or SqlCommandKind.TimeZone
                or SqlCommandKind.DropTableCascade
                or SqlCommandKind.ChangeRetention
                or SqlCommandKind.Webhooks
                or SqlCommandKind.Setting
                or SqlCommandKind.Database
                or SqlCommandKind.Agree
                or SqlCommandKind.Offer
                or SqlCommandKind.Renew;

    private ReadOnlyMemory<byte>? FindHeld(ReadOnlyMemory<byte> command)
    {
        if (!Rules.HasCommitHandles || !CommitHandle.IsHandle(command))
        {
            return null;
        }

        // The write was forwarded after a change of leader, or its caller has stopped waiting.
        return Host.HeldCommits.Find(command.Span)
            ?? throw new RejectedException(
                RejectReason.TooLarge,
                "The commit is too large for one log entry, and the leader doesn't have it. Send it in parts."
            );
    }

    private Execution Run(ExecutionId id, ReadOnlyMemory<byte> command, SqlCommandKind kind, in AppliedAt at)
    {
        ReadOnlyMemory<byte>? held = FindHeld(command);
        command = held ?? command;
        ExecutorConnection connection = Connect();
        (WriterSession session, BatchTransaction batch) = (connection.Session, connection.Batch);
        connection.ThrowIfRetired();
        long schemaNumber = BeginCommand(connection);
        SizeCheck? size = SizeCheck.Begin(session, command, kind);
        List<(byte[], string?)>? rowIdRanges = null;
        if (kind == SqlCommandKind.Vacuum)
        {
            Files.Replacement.Clear();
            batch.Replacement.VacuumTarget = TableShape.VacuumRenumbers(session.Connection)
                ? null
                : Files.Replacement.Path;
            rowIdRanges = batch.Replacement.VacuumTarget is null ? session.Capture?.ReadRowIdRanges() : null;
        }
        else if (kind == SqlCommandKind.LoadBegin)
        {
            // The upload's last command reads this table, when it is too late to detach the upload.
            session.Connection.Execute("SELECT 1 FROM _graft_row");
        }

        InjectFault?.Invoke();
        if (Apply(connection, command, at, out byte[] result) is { } stopped)
        {
            // The error is logged, so that a retry of the same write doesn't start the work again.
            return Abort(id, command, stopped);
        }

        if (batch.Calls.IsPrepared)
        {
            // The commit was rejected before it reached its open transaction, for example for revoked credentials.
            Discard();
            return _deltas.WriteNothing(id, result);
        }

        session.ThrowIfFileFailed();
        InjectFault?.Invoke();
        if (batch.Replacement.TakeVacuumed() || batch.Replacement.HasIncoming)
        {
            if (rowIdRanges is not null)
            {
                ResetRenumbered(session, rowIdRanges, id, at);
            }

            return Replace(
                kind,
                result,
                at,
                isInPlace: kind == SqlCommandKind.Vacuum && batch.Replacement.VacuumTarget is null
            );
        }

        size?.EndStatements();
        StoreChanges(session, id, at);
        batch.Commit(static _ => { });
        size?.Verify(_pages.Overlay);
        WriterHooks.Leave();
        session.ThrowIfFileFailed();
        InjectFault?.Invoke();
        if (kind == SqlCommandKind.Vacuum)
        {
            Files.Replacement.Clear();
        }

        connection.ReleaseMemory(keepsPages: Host.SharedPages is null);
        DiscardIfRolledBack(command, result);
        session.Clock.Store(at.Clock, _pages.Overlay.IsModified);
        if ((ChangesSettings(kind) || kind == SqlCommandKind.LoadBegin) && _pages.Overlay.IsModified)
        {
            // A detached upload has a copy of the old accounts and settings, and would restore them.
            EndDetached();
            _lastSettingsChange = ChangesSettings(kind) ? id : _lastSettingsChange;
        }

        EffectsTraits traits =
            (ChangesSettings(kind) ? EffectsTraits.ChangesSettings : EffectsTraits.None)
            | (session.SchemaNumber != schemaNumber ? EffectsTraits.ChangesSchema : EffectsTraits.None)
            | (connection.EngineConfig.TakeRefusal() ? EffectsTraits.RejectsEngine : EffectsTraits.None);
        if (
            kind is SqlCommandKind.ChangeRetention or SqlCommandKind.Setting or SqlCommandKind.Database
            || connection.HasClientState
        )
        {
            // Hooks are installed when a connection opens, and a client's state ends when it closes.
            CloseConnection();
        }

        return _deltas.Write(id, result, traits, session.Functions.Uuids?.CommandSeed?.Value, held ?? default) with
        {
            OmitsCommand = kind == SqlCommandKind.LoadPiece && IsBinaryChunk(command),
            EndsExecutor = batch.Replacement.Successor is not null || session.Connection.Extensions != Host.Extensions,
        };
    }

    // Returns the reason if the command was stopped. The connection is then unusable.
    private SqlFailure? Apply(
        ExecutorConnection connection,
        ReadOnlyMemory<byte> command,
        in AppliedAt at,
        out byte[] result
    )
    {
        connection.Session.Functions.Uuids?.CommandSeed = new UuidSeed(RecordedUuidSeed);
        TrackedWork work = Host.Activity.Track(new RunningWrite(Host.Activity, connection.Session, command));
        try
        {
            result = connection.Apply(command, at);
        }
#pragma warning disable CA1031 // The interrupt can hit any statement, also Graft's own or a virtual table's.
        catch (Exception) when (work.End() is not null)
#pragma warning restore CA1031
        {
            result = [];
        }

        connection.Session.Limits.End();
        return work.End();
    }

    // A search of the archive needs the SQL in scripts and request parts. Unlike a database file, SQL has no zero
    // bytes.
    private static bool IsBinaryChunk(ReadOnlyMemory<byte> command)
    {
        try
        {
            SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body);
            return Upload.ReadPiece(body).Bytes.Span.Contains((byte)0);
        }
        catch (SqlFormatException)
        {
            return false;
        }
    }

    private void EndIdle()
    {
        if (_isIdle)
        {
            _isIdle = false;
            Host.Idle!.Release();
        }
    }

    private ExecutorConnection Connect()
    {
        EndIdle();
        if (_connection is null)
        {
            _connection = Open(_pages.Overlay);
            _connection.CaptureChanges(_scratch);
        }

        return _connection;
    }

    private ExecutorConnection Open(IPageFile file)
    {
        MemoryScope.GrantConnection();
        int? journalBytes = Host.SharedPages is null ? null : MemoryShares.Of(Host.Memory?.Shares.Total).NamedJournal;
        _writerPages = new WriterPages(_factory, file, _scratch, journalBytes);
        _writerPages.Factory.Stop = Files.Stop;
        var connection = new ExecutorConnection(_writerPages, Host, Files, _corruption);
        connection.Session.Hooks.OpenIds = _deltas.RowIds;
        return connection;
    }

    private void CloseConnection()
    {
        EndIdle();
        _hosted = null;
        (ExecutorConnection? connection, _connection) = (_connection, null);
        connection?.Dispose();
        _writerPages?.Dispose();
        (_writerPages, _checkedPages) = (null, null);
    }

    // Called after the transaction was rolled back, so the overlay holds the state before the request.
    private SqliteConnection OpenToCheck()
    {
        // A check reads the whole database. Don't repeat it for every request that meets the same damage.
        if (_corruption.Find() is { } damage)
        {
            throw new SqliteException(ResultCode.Corrupt, damage);
        }

        using ReaderPages pages = _checkedPages = new ReaderPages(_factory);
        pages.Factory.Stop = Files.Stop;
        pages.Show(_pages.Overlay, version: 1);
        return pages.Open();
    }

    private Execution Replace(SqlCommandKind kind, byte[] result, in AppliedAt at, bool isInPlace)
    {
        if (kind == SqlCommandKind.LoadEnd)
        {
            SizeCheck.VerifyLoad(_connection!.Session, Files, Host.Engine);
            RestartChanges(_connection.Session, at);
        }

        BlockHashes? written = kind == SqlCommandKind.Vacuum ? _writerPages!.CopyHashes : null;
        CloseConnection();
        if (isInPlace)
        {
            return ReplacementParts.Begin(_pages.Overlay, owner: null, ReplacementCause.Vacuum, result, PartBytesMax);
        }

        _pages.Discard();
        return ReplaceWithFile(
            kind switch
            {
                SqlCommandKind.Vacuum => ReplacementCause.Vacuum,
                SqlCommandKind.Renew => ReplacementCause.EngineChange,
                _ => ReplacementCause.Load,
            },
            result,
            written
        );
    }

    // SQLite doesn't restore free pages in a rollback, so the rows of a failed request would reach the log. The
    // connection stays open: it only caches free pages that differ, and never depends on their contents.
    private void DiscardIfRolledBack(ReadOnlyMemory<byte> command, byte[] result)
    {
        if (
            _pages.Overlay.IsModified
            && (SqlAnswerCodec.FindFailure(result) is not null || SqlCommandCodec.StandsAlone(command))
            && FreePages.AreAllThatChanged(_pages.Overlay)
        )
        {
            _pages.Discard();
        }
    }
}
