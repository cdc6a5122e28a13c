namespace Graft.Sqlite;

/// <summary>Implements a connection's transaction control statements.</summary>
/// <remarks>
/// A script can also <em>hold</em> a transaction, which then outlasts the script's own <c>COMMIT</c> statements. The
/// script's transactions become savepoints in the held one.
/// </remarks>
internal sealed class ConnectionTransaction(ISqlBackend backend, ConnectionMemory memory)
{
    private static readonly ConnectionStatement BeginNested = ConnectionStatement.Of("SAVEPOINT \"of a script\"");
    private static readonly ConnectionStatement EndNested = ConnectionStatement.Of("RELEASE \"of a script\"");
    private static readonly ConnectionStatement UndoNested = ConnectionStatement.Of("ROLLBACK TO \"of a script\"");

    private readonly List<string> _savepoints = [];

    // Whether SAVEPOINT began the transaction. Releasing that savepoint commits.
    private bool _isOfSavepoint;

    /// <summary>
    /// Whether the client has begun a transaction and not ended it. If the transaction was rolled back for any reason
    /// other than a statement's own error, every further statement is rejected until <c>ROLLBACK</c> or <c>COMMIT</c>.
    /// Otherwise later statements would take effect without the earlier ones.
    /// </summary>
    internal bool IsOpen { get; private set; }

    internal bool IsHeld { get; private set; }

    /// <summary>The open or held transaction, if any.</summary>
    internal NodeTransaction? Current { get; private set; }

    /// <summary>Begins a transaction. An immediate one waits for the write lock; others send nothing.</summary>
    /// <returns>The error, or null on success.</returns>
    internal async ValueTask<SqlFailure?> BeginAsync(TransactionMode mode, CancellationToken cancellation)
    {
        if (IsOpen)
        {
            return Failed("cannot start a transaction within a transaction");
        }

        if (IsHeld)
        {
            IsOpen = true;
            return await Current!.ChangeSavepointAsync(BeginNested, cancellation);
        }

        var transaction = new NodeTransaction(backend, memory, mode);
        SqlFailure? failure = await transaction.LockAsync(cancellation);
        (Current, IsOpen) = failure is null ? (transaction, true) : (null, false);
        return failure;
    }

    /// <summary>Holds the client's transaction instead of committing it, or a new one if none is open.</summary>
    internal void Hold()
    {
        Current ??= new NodeTransaction(backend, memory, TransactionMode.Immediate);
        IsHeld = true;
        Close();
    }

    /// <summary>Executes a transaction control statement.</summary>
    /// <returns>The error, or null on success.</returns>
    internal async ValueTask<SqlFailure?> ControlAsync(ConnectionStatement statement, CancellationToken cancellation) =>
        statement.Info.Kind switch
        {
            StatementKind.Malformed => new SqlFailure(
                0,
                ResultCode.Error,
                statement.Info.Name is "" ? "incomplete input" : $"near \"{statement.Info.Name}\": syntax error"
            ),
            StatementKind.Begin => await BeginAsync(statement.Info.Mode, cancellation),
            StatementKind.Commit when !IsOpen => Failed("cannot commit - no transaction is active"),
            StatementKind.Commit => await CommitAsync(cancellation),
            StatementKind.Rollback when !IsOpen => Failed("cannot rollback - no transaction is active"),
            StatementKind.Rollback => await RollbackAsync(cancellation),
            StatementKind.Savepoint => await SaveAsync(statement, cancellation),
            _ => await LeaveSavepointAsync(statement, cancellation),
        };

    /// <summary>Rolls back the open or held transaction, if any.</summary>
    internal async ValueTask AbandonAsync()
    {
        NodeTransaction? current = Current;
        (Current, IsHeld) = (null, false);
        Close();
        await (current?.RollbackAsync() ?? default);
    }

    /// <summary>Commits the open or held transaction on the node.</summary>
    internal async ValueTask<SqlFailure?> CommitCurrentAsync(CancellationToken cancellation)
    {
        try
        {
            return await Current!.CommitAsync(cancellation);
        }
        finally
        {
            if (Current!.WhyEnded is not null)
            {
                await AbandonAsync();
            }
        }
    }

    private static SqlFailure Failed(string message) => new(SqlFailure.OfRequest, ResultCode.Error, message);

    private void Close()
    {
        (IsOpen, _isOfSavepoint) = (false, false);
        _savepoints.Clear();
    }

    private ValueTask<SqlFailure?> CommitAsync(CancellationToken cancellation)
    {
        if (!IsHeld)
        {
            return CommitCurrentAsync(cancellation);
        }

        Close();
        return Current!.ChangeSavepointAsync(EndNested, cancellation);
    }

    private async ValueTask<SqlFailure?> RollbackAsync(CancellationToken cancellation)
    {
        if (!IsHeld)
        {
            await AbandonAsync();
            return null;
        }

        Close();
        return await Current!.ChangeSavepointAsync(UndoNested, cancellation)
            ?? await Current.ChangeSavepointAsync(EndNested, cancellation);
    }

    private async ValueTask<SqlFailure?> SaveAsync(ConnectionStatement statement, CancellationToken cancellation)
    {
        bool isNew = !IsOpen;
        try
        {
            SqlFailure? failure = (isNew ? await BeginAsync(TransactionMode.Deferred, cancellation) : null)
                ?? await Current!.ChangeSavepointAsync(statement, cancellation);
            if (failure is null)
            {
                _isOfSavepoint |= isNew;
                _savepoints.Add(NameText.Fold(statement.Info.Name));
            }

            return failure;
        }
        finally
        {
            // If the opening savepoint failed, end the transaction, because nothing would ever commit it.
            if (isNew && !_isOfSavepoint)
            {
                await RollbackAsync(CancellationToken.None);
            }
        }
    }

    private async ValueTask<SqlFailure?> LeaveSavepointAsync(
        ConnectionStatement statement,
        CancellationToken cancellation
    )
    {
        int at = _savepoints.LastIndexOf(NameText.Fold(statement.Info.Name));
        if (at < 0)
        {
            return Current?.WhyEnded
                ?? new SqlFailure(0, ResultCode.Error, $"no such savepoint: {statement.Info.Name}");
        }

        int kept = statement.Info.Kind == StatementKind.Release ? at : at + 1;
        if (kept == 0 && _isOfSavepoint)
        {
            return await CommitAsync(cancellation);
        }

        SqlFailure? failure = await Current!.ChangeSavepointAsync(statement, cancellation);
        if (failure is null)
        {
            _savepoints.RemoveRange(kept, _savepoints.Count - kept);
        }

        return failure;
    }
}
