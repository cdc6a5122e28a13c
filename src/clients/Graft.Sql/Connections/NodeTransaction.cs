namespace Graft.Sqlite;

/// <summary>
/// One interactive transaction of a connection. Unless <see cref="LockAsync"/> opens it, it is opened on a node at the
/// first statement that needs the database.
/// </summary>
internal sealed class NodeTransaction(ISqlBackend backend, ConnectionMemory memory, TransactionMode mode)
{
    // A call can carry 16 MiB. Leave some of that for headers.
    private const int AnswerBytesMax = (16 << 20) - (64 << 10);
    private const int PostponedMax = 64;

    private static readonly ConnectionStatement Save = ConnectionStatement.Of("SAVEPOINT \"of a command\"");
    private static readonly ConnectionStatement Release = ConnectionStatement.Of("RELEASE \"of a command\"");
    private static readonly ConnectionStatement Undo = ConnectionStatement.Of("ROLLBACK TO \"of a command\"");
    private static readonly ConnectionStatement Nothing = ConnectionStatement.Of("SELECT 1");

    private readonly List<ConnectionStatement> _postponed = [];
    private SqlTransaction? _open;
    private bool _usesTemporary = memory.State.HasTemporary;

    // The settings on the node; null until the node has received the connection's state.
    private (PragmaFlags Pragmas, ConnectionFuture Future, bool MayEnd, ClientFunctions? Functions)? _applied;

    /// <summary>Whether a node runs the transaction.</summary>
    internal bool HasBegun => _open is { Id: not 0 };

    /// <summary>The error for all further statements once the transaction has ended; null until then.</summary>
    internal SqlFailure? WhyEnded { get; private set; }

    /// <summary>Whether a statement's own error, such as that of <c>OR ROLLBACK</c>, ended the transaction.</summary>
    internal bool WasEndedByStatement { get; private set; }

    /// <summary>Whether the connection has switched foreign keys, which a running transaction can't follow.</summary>
    internal bool HasOtherForeignKeys =>
        _applied is { } applied && (applied.Pragmas ^ memory.Pragmas).HasFlag(PragmaFlags.ForeignKeysOff);

    /// <summary>Opens an immediate transaction, which waits for the write lock. Does nothing in other modes.</summary>
    /// <returns>The error, or null on success.</returns>
    internal async ValueTask<SqlFailure?> LockAsync(CancellationToken cancellation)
    {
        try
        {
            if (OptionsFor([]) is { TakesWriteLock: true } options)
            {
                _open = await backend.BeginAsync(options with { IsDeferred = false }, cancellation);
            }

            return null;
        }
        catch (TransactionRefusedException exception)
        {
            return Describe(exception.Failure);
        }
    }

    /// <summary>Runs a savepoint statement that refers to no missing savepoint.</summary>
    internal async ValueTask<SqlFailure?> ChangeSavepointAsync(
        ConnectionStatement statement,
        CancellationToken cancellation
    )
    {
        // The node rejects reserved names.
        if (
            _applied is not null
            || WhyEnded is not null
            || _postponed.Count == PostponedMax
            || statement.Info.Name.StartsWith("graft_", StringComparison.OrdinalIgnoreCase)
        )
        {
            return (await ExecuteAsync([statement], ExecutionOptions.None, cancellation)).Failure;
        }

        _postponed.Add(statement);
        return null;
    }

    /// <summary>Runs statements, up to the first error.</summary>
    internal async ValueTask<SqlResponse> ExecuteAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        if (WhyEnded is { } ended)
        {
            return SqlResponse.Of(ended);
        }

        _usesTemporary |= statements.Any(static each => each.Info.CreatesTemporary);
        try
        {
            _open = _open is { Id: not 0 } ? _open : await backend.BeginAsync(OptionsFor(statements), cancellation);
            if (
                _postponed.Count > 0
                && (await CallAsync([.. _postponed], isStreamed: false, cancellation)).Failure is { } failure
            )
            {
                return SqlResponse.Of(await EndAsync(failure));
            }

            _postponed.Clear();

            // The node itself runs statements with expected row counts atomically, and doesn't stream their results.
            bool hasRowCounts = ExpectsRowCounts(statements);
            bool isAtomic =
                !hasRowCounts && options.HasFlag(ExecutionOptions.AtomicInTransaction) && statements.Count > 1;
            SqlResponse response = await CallAsync(
                isAtomic ? [Save, .. statements, Release] : statements,
                isStreamed: !hasRowCounts && !isAtomic && options.HasFlag(ExecutionOptions.Streamed),
                cancellation
            );
            if (isAtomic || response.Rest is not null)
            {
                response = isAtomic ? response.Slice(1, statements.Count) : response;
                await FinishCallAsync(statements, response, isAtomic, cancellation);
            }

            if (response.First.Refusal is { } refusal)
            {
                await response.DiscardAsync();
                return SqlResponse.Of(await EndAsync(refusal));
            }

            // The transaction may also have expired just now, which the next statement must report.
            if (_open.WhyBroken is { Item: >= 0 } own)
            {
                WasEndedByStatement = true;
                await EndAsync(response.Failure ?? own);
            }

            return response;
        }
        catch (TransactionRefusedException exception) when (_open is null or { Id: 0 } or { IsOpen: true })
        {
            // Nothing has run, for example because the wait for the write lock timed out, so a retry is possible.
            _open = _open is { Id: 0 } ? null : _open;
            return SqlResponse.Of(Describe(exception.Failure));
        }
        catch (TransactionRefusedException exception)
        {
            return SqlResponse.Of(await EndAsync(exception.Failure));
        }
        catch (OperationCanceledException)
        {
            // The statements may have run although the client sees a cancellation, so they must never be committed.
            await RollbackAsync();
            throw;
        }
    }

    /// <summary>Runs statements as the whole transaction. An error prevents the commit if they are atomic.</summary>
    internal async ValueTask<SqlResponse> ExecuteAndCommitAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        SqlResponse? response = null;
        try
        {
            // An error may come long after the first chunk. A final savepoint exists only if there was none.
            response = await ExecuteAsync(
                ExpectsRowCounts(statements) ? statements : [.. statements, Save],
                options & ExecutionOptions.Streamed,
                cancellation
            );
            SqlFailure? failure = response.Failure;
            if (failure is null && response.Rest is not null)
            {
                failure = (await ExecuteAsync([Release], ExecutionOptions.None, cancellation)).Failure;
            }

            if (failure is null || (failure.Item >= 0 && WhyEnded is null && !options.HasFlag(ExecutionOptions.Atomic)))
            {
                failure = await CommitAsync(CancellationToken.None) ?? failure;
            }

            if (failure is { Item: < 0 })
            {
                return SqlResponse.Of(failure);
            }

            response.Rest?.IsCommitted = failure is null;
            SqlResponse result = response.Slice(0, statements.Count);
            response = null;
            return result;
        }
        finally
        {
            await (response?.DiscardAsync() ?? default);
            await RollbackAsync();
        }
    }

    /// <summary>
    /// Commits. As in SQLite, some errors, such as a foreign key violation, leave the transaction open.
    /// </summary>
    /// <returns>The error, or null on success.</returns>
    internal async ValueTask<SqlFailure?> CommitAsync(CancellationToken cancellation)
    {
        // These settings affect the checks at commit.
        bool isStale =
            _applied is { } applied
            && (
                (applied.Pragmas ^ memory.Pragmas).HasFlag(PragmaFlags.DeferForeignKeys)
                || (_usesTemporary && (applied.Future, applied.MayEnd) != (memory.Future, memory.MayEnd))
            );
        if (
            (isStale ? (await ExecuteAsync([Nothing], ExecutionOptions.None, cancellation)).Failure : WhyEnded) is
            { } failure
        )
        {
            return failure;
        }

        try
        {
            if (_open is not null)
            {
                await _open.CommitAsync(default, cancellation);
            }

            return null;
        }
        catch (TransactionRefusedException exception)
        {
            return Describe(exception.Failure);
        }
        catch (UnknownOutcomeException)
        {
            memory.IsTemporaryLost |= _usesTemporary;
            throw;
        }
        finally
        {
            if (_open is not { IsOpen: true })
            {
                WhyEnded = TransactionRefusedException.Ended;
                memory.State = memory.State.AfterTransaction(_open?.CommitAnswer);
            }
        }
    }

    /// <summary>Rolls back the transaction unless it has ended.</summary>
    internal async ValueTask RollbackAsync() => await EndAsync(TransactionRefusedException.Ended);

    // The node runs such a request atomically, and rejects savepoints in it.
    private static bool ExpectsRowCounts(IReadOnlyList<ConnectionStatement> statements) =>
        statements.Any(static each => each.Statement.ExpectedRowCount is not null);

    private SqlTransactionOptions OptionsFor(IReadOnlyList<ConnectionStatement> first) =>
        new()
        {
            IsReadOnly = mode == TransactionMode.ReadOnly,
            TakesWriteLock =
                !memory.Pragmas.HasFlag(PragmaFlags.QueryOnly)
                && (
                    mode == TransactionMode.Immediate
                    || (
                        mode == TransactionMode.Deferred
                        && first.FirstOrDefault(static each => each.Info.Writes || each.Info.Kind == StatementKind.Read)
                            is { Info.Writes: true }
                        && !TemporaryWrites.MayNeedNoLock(first, memory.State.Temporary)
                    )
                ),
            IsOptimistic = mode == TransactionMode.Concurrent,
            ForeignKeysOff = memory.Pragmas.HasFlag(PragmaFlags.ForeignKeysOff),
            IsDeferred = true,
            StepBudget = SqlRequest.StepBudgetMax,
            TimeLimit = memory.TimeLimitFor(backend),
        };

    private async ValueTask FinishCallAsync(
        IReadOnlyList<ConnectionStatement> statements,
        SqlResponse response,
        bool isAtomic,
        CancellationToken cancellation
    )
    {
        // After any failure that the client sees from here on, a commit must not keep the statements' effects.
        response.Rest?.OnLost = RollbackAsync;
        try
        {
            if (_open!.IsOpen && isAtomic && response.Failure is not null)
            {
                await CallAsync([Undo, Release], isStreamed: false, cancellation);
            }
            else if (
                _open.IsOpen
                && response.Rest is not null
                && statements.Any(static each => each.Info.Kind != StatementKind.Read)
            )
            {
                // Fetch the state, which otherwise arrives at the end of a response that may never be read.
                await CallAsync([Nothing], isStreamed: false, cancellation);
            }
        }
        catch
        {
            await response.DiscardAsync();
            await RollbackAsync();
            throw;
        }
    }

    private async ValueTask<SqlResponse> CallAsync(
        IReadOnlyList<ConnectionStatement> statements,
        bool isStreamed,
        CancellationToken cancellation
    )
    {
        const PragmaFlags Keys = PragmaFlags.ForeignKeysOff;
        PragmaFlags wantedKeys = memory.Pragmas & Keys;
        PragmaFlags nodeKeys = (_applied?.Pragmas ?? memory.Pragmas) & Keys;
        ConnectionRequest prepared = memory.Prepare(statements, isInTransaction: true, isFirst: _applied is null);
        ConnectionState state =
            nodeKeys == wantedKeys
                ? prepared.State
                : prepared.State with
                {
                    Pragmas = (prepared.State.Pragmas & ~Keys) | nodeKeys,
                };

        // In a transaction, the first error stops the request but keeps the effects of the earlier statements.
        var request = new SqlRequest(prepared.Sent)
        {
            AllOrNothing = true,
            BindStrictly = false,
            TimeLimit = _applied is null ? memory.TimeLimitFor(backend) : default,
            Connection = _applied == (state.Pragmas, state.Future, state.MayEnd, state.Functions) ? null : state,
        };
        SqlResponse response = isStreamed
            ? (await _open!.StreamChunksAsync(request, cancellation)) switch
            {
                WholeAnswer whole => new SqlResponse(whole.Answer),
                var chunks => await ReadAsync(SqlStream.Of(chunks, _open.BeganAt)),
            }
            : new SqlResponse(await _open!.ExecuteAsync(request, AnswerBytesMax, cancellation));
        if (ConnectionMemory.FindIgnoredState(response, "the transaction was rolled back") is { } ignored)
        {
            throw new TransactionRefusedException(await EndAsync(ignored));
        }

        memory.Accept(prepared, response.First);
        _applied = ((memory.Pragmas & ~Keys) | nodeKeys, memory.Future, memory.MayEnd, memory.Functions);
        memory.Pragmas = (memory.Pragmas & ~Keys) | wantedKeys;
        return response;
    }

    private async ValueTask<SqlResponse> ReadAsync(SqlStream stream)
    {
        try
        {
            return await SqlResponse.ReadAsync(stream, CancellationToken.None);
        }
        catch (GraftException)
        {
            await RollbackAsync();
            throw;
        }
    }

    private SqlFailure Describe(SqlFailure failure) =>
        failure with
        {
            Item = SqlFailure.OfRequest,
            Message =
                failure.Code == ResultCode.BusySnapshot ? backend.ConflictPrefix + failure.Message : failure.Message,
        };

    private async ValueTask<SqlFailure> EndAsync(SqlFailure reason)
    {
        reason = Describe(reason);
        if (WhyEnded is null)
        {
            WhyEnded = reason with
            {
                Message =
                    $"the transaction was rolled back; send ROLLBACK, then retry the transaction ({reason.Message})",
            };
            memory.State = memory.State.AfterTransaction(null);
            await (_open is null ? default : backend.RollbackAsync(_open));
        }

        return reason;
    }
}
