namespace Graft.Sqlite;

/// <summary>
/// A connection to the replicated database that behaves like a connection to a SQLite file. The libSQL protocol, the
/// ADO.NET provider and the command-line tool are adapters of this class (docs/internals/connections.md).
/// </summary>
/// <remarks>Supports one call at a time. SQL errors are returned; only a failed call throws.</remarks>
internal sealed class SqlConnection(ISqlBackend backend, ConnectionMemory memory) : IAsyncDisposable
{
    /// <summary>Explains the effect of an error in a script that holds a transaction.</summary>
    internal const string HeldRolledBack =
        "the statements since the script filled a large temporary table ran as one transaction, which was rolled back";

    private readonly ConnectionTransaction _transaction = new(backend, memory);
    private readonly AutocommitRequests _autocommit = new(backend, memory);
    private bool _hasDropped;

    internal ConnectionMemory Memory => memory;

    /// <inheritdoc cref="ConnectionTransaction.IsOpen"/>
    internal bool IsInTransaction => _transaction.IsOpen;

    /// <summary>
    /// Whether a script's statements stay uncommitted, because its temporary objects are too large to outlast a commit.
    /// That happens only while <see cref="ConnectionMemory.Future"/> announces more of the script.
    /// </summary>
    internal bool IsHeld => _transaction.IsHeld;

    /// <summary>Whether a node runs the connection's transaction.</summary>
    internal bool HasBegunOnNode => _transaction.Current is { HasBegun: true };

    /// <summary>Whether the transaction was rolled back, although the client hasn't ended it yet.</summary>
    internal bool IsAborted => _transaction.Current is { WhyEnded: not null };

    private bool IsInScript => memory.Future == ConnectionFuture.NeedsTemporary;

    /// <summary>Counts the statements, from a given one on, that one call can run atomically. At least one.</summary>
    internal static int CountJoined(IReadOnlyList<ConnectionStatement> statements, int start) =>
        Math.Max(1, statements.Skip(start).TakeWhile(static each => !each.RunsAlone).Count());

    /// <summary>Whether statements form a complete transaction that can run as one ordinary write.</summary>
    internal static bool IsWholeTransaction(IReadOnlyList<ConnectionStatement> statements) =>
        statements
            is [
                { Info: { Kind: StatementKind.Begin, Mode: not TransactionMode.ReadOnly } },
                _,
                ..,
                { Info.Kind: StatementKind.Commit },
            ]
        && !statements
            .Skip(1)
            .SkipLast(1)
            .Any(static each =>
                each.RunsAlone || each.Info is { Kind: StatementKind.Vacuum } or { ForeignKeys: not null }
            );

    /// <inheritdoc cref="ConnectionTransaction.BeginAsync"/>
    internal ValueTask<SqlFailure?> BeginAsync(TransactionMode mode, CancellationToken cancellation) =>
        _transaction.BeginAsync(mode, cancellation);

    /// <summary>Runs statements in one request, up to the first error.</summary>
    /// <param name="statements">One statement of any kind, or several (see <see cref="CountJoined"/>).</param>
    /// <param name="options">The atomicity of the request and the form of the response.</param>
    /// <param name="cancellation">Cancels the wait. Canceling a statement rolls back its transaction.</param>
    internal ValueTask<SqlResponse> ExecuteAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    ) =>
        IsInScript || IsHeld
            ? ExecuteInScriptAsync(statements, options, cancellation)
            : RouteAsync(statements, options, cancellation);

    private async ValueTask<SqlResponse> ExecuteInScriptAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        SqlResponse response = await RouteAsync(statements, options, cancellation);
        if (IsInScript && !IsHeld && response.Failure is { Code: ResultCode.TemporaryTooLarge })
        {
            // A commit that has ended the transaction can't be continued.
            bool isCommit = statements[0].Info.IsControl;
            if (isCommit == IsInTransaction)
            {
                _transaction.Hold();
                return isCommit ? Done() : await RouteAsync(statements, options, cancellation);
            }
        }

        _hasDropped |= IsHeld && statements.Any(static each => each.Info.Keyword == "DROP");
        if ((_hasDropped || !IsInScript) && response.Failure is null && await CommitHeldAsync() is { } failure)
        {
            await response.DiscardAsync();
            return SqlResponse.Of(failure);
        }

        return response;
    }

    /// <summary>
    /// Runs a transaction (see <see cref="IsWholeTransaction"/>) as one write, which never conflicts. An error leaves
    /// the connection unchanged, so the caller can repeat the statements one by one to get SQLite's partial effects.
    /// </summary>
    /// <returns>The results of the statements between <c>BEGIN</c> and <c>COMMIT</c>.</returns>
    internal async ValueTask<SqlResponse> ExecuteWholeAsync(
        IReadOnlyList<ConnectionStatement> transaction,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        ConnectionState before = memory.State;
        options |= transaction[0].Info.Mode == TransactionMode.Immediate ? ExecutionOptions.Immediate : 0;
        SqlResponse response = await ExecuteAsync(
            [.. transaction.Skip(1).SkipLast(1)],
            options | ExecutionOptions.Atomic,
            cancellation
        );
        memory.State =
            response.Failure is not null ? before
            : IsHeld ? memory.State
            : memory.State.AfterTransaction(null);
        return response;
    }

    /// <summary>
    /// Runs a script atomically as the connection's only use, even if it contains transactions and savepoints.
    /// </summary>
    /// <returns>The results up to the first error, after which no statement has taken effect.</returns>
    internal async ValueTask<SqlAnswer> ExecuteAtomicScriptAsync(
        IReadOnlyList<ConnectionStatement> script,
        CancellationToken cancellation
    )
    {
        const int StatementsMax = 2000;
        memory.Future = ConnectionFuture.Ends;
        _transaction.Hold();
        var results = new List<SqlResult>();
        for (int at = 0; at < script.Count; )
        {
            int count = script
                .Skip(at)
                .Take(StatementsMax)
                .TakeWhile(static each => each.Info is { IsControl: false, Kind: not StatementKind.Pragma })
                .Count();
            ConnectionStatement[] joined = [.. script.Skip(at).Take(Math.Max(1, count))];
            SqlAnswer answer = (await RouteAsync(joined, ExecutionOptions.None, cancellation)).First;
            results.AddRange(answer.Results.Select(result => result with { Item = at + Math.Max(0, result.Item) }));
            if (answer.FirstFailure is not null)
            {
                return new SqlAnswer(results, 0, answer.Refusal);
            }

            at += joined.Length;
        }

        return new SqlAnswer(
            results,
            0,
            IsInTransaction
                ? new SqlFailure(SqlFailure.OfRequest, ResultCode.Error, "the script ended before COMMIT or RELEASE")
                : await _transaction.CommitCurrentAsync(cancellation)
        );
    }

    /// <summary>Commits the statements that a script holds, unless the rest of the script prevents that.</summary>
    /// <returns>The error, after which the statements are rolled back, or null.</returns>
    internal async ValueTask<SqlFailure?> CommitHeldAsync()
    {
        if (!IsHeld || IsInTransaction)
        {
            return null;
        }

        _hasDropped = false;
        SqlFailure? failure = await _transaction.CommitCurrentAsync(CancellationToken.None);
        if (failure is null || (IsInScript && IsHeld))
        {
            return null;
        }

        await _transaction.AbandonAsync();
        return failure with { Message = $"{failure.Message}; {HeldRolledBack}" };
    }

    /// <summary>Rolls back the transaction, and rejects its further statements until the client ends it.</summary>
    internal ValueTask AbortAsync() => _transaction.Current?.RollbackAsync() ?? default;

    /// <summary>Rolls back the open or held transaction, if any. The connection remains usable.</summary>
    public ValueTask DisposeAsync() => _transaction.AbandonAsync();

    private SqlResponse Done() => SqlResponse.Of(new SqlChange(0, 0, memory.State.LastRowId));

    private ValueTask<SqlResponse> RouteAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        if (statements is [{ Info.IsControl: true } control])
        {
            return ControlAsync(control, cancellation);
        }

        if (AnswerLocally(ref statements) is { } response)
        {
            return new(response);
        }

        // A setting doesn't begin the transaction, so that the snapshot is taken as late as in SQLite.
        return
            _transaction.Current is not { } current
            || (!current.HasBegun && statements is [var first] && ConnectionPragmas.IsSetting(first.Info))
            ? _autocommit.ExecuteAsync(statements, options, cancellation)
            : ExecuteWithinAsync(current, statements, options, cancellation);
    }

    private async ValueTask<SqlResponse> ControlAsync(ConnectionStatement control, CancellationToken cancellation) =>
        await _transaction.ControlAsync(control, cancellation) is { } error ? SqlResponse.Of(error) : Done();

    // Returns null if the statements need a request.
    private SqlResponse? AnswerLocally(ref IReadOnlyList<ConnectionStatement> statements)
    {
        if (statements.All(static each => ConnectionPragmas.IsSet(each.Info)))
        {
            memory.Pragmas = statements.Aggregate(memory.Pragmas, (flags, each) =>
                ConnectionPragmas.Apply(flags, each.Info, IsInTransaction)
            );
            return new SqlResponse(
                new SqlAnswer(
                    [.. statements.Select((_, item) => new SqlChange(item, 0, memory.State.LastRowId))],
                    0,
                    null
                )
            );
        }

        if (statements is [var only] && ConnectionPragmas.Read(memory.Pragmas, only.Info) is { } value)
        {
            return SqlResponse.Of(value);
        }

        return (memory.Validate(statements) ?? TimeLimitPragma.Apply(memory, ref statements)) is { } failure
            ? SqlResponse.Of(failure)
            : null;
    }

    private async ValueTask<SqlResponse> ExecuteWithinAsync(
        NodeTransaction current,
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        // While foreign keys are off, the commit still checks them, so only their actions can be missed.
        bool areKeysOff = memory.Pragmas.HasFlag(PragmaFlags.ForeignKeysOff);
        if (
            current.HasOtherForeignKeys
            && statements.Any(each => each.Info.Writes && (areKeysOff || each.Info.Keyword != "DROP"))
        )
        {
            await current.RollbackAsync();
            return SqlResponse.Of(
                new SqlFailure(
                    0,
                    ResultCode.Error,
                    "PRAGMA foreign_keys can't change in the part of a script that runs as one transaction; "
                        + "move the pragma to the start or the end of the script"
                )
            );
        }

        if (!IsInTransaction && options.HasFlag(ExecutionOptions.Atomic))
        {
            options |= ExecutionOptions.AtomicInTransaction;
        }

        SqlResponse response = await current.ExecuteAsync(statements, options, cancellation);
        if (current.WasEndedByStatement && !IsHeld)
        {
            await _transaction.AbandonAsync();
        }

        return response;
    }
}
