using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Serves the requests of the driver protocol (docs/reference/driver-protocol.md), and decides what a driver must do
/// after each error. The handler has no socket, clock or thread, so that the simulator can drive it.
/// </summary>
/// <remarks>
/// A request that may repeat a commit never runs. Its key is fenced instead, which yields either the stored result or
/// the proof that a new key is safe.
/// </remarks>
internal static class DriverHandler
{
    private const string Gone =
        "the transaction is no longer open, because its connection was lost, it was idle for too long, or its node "
        + "has failed; retry the transaction";

    /// <summary>Serves a request.</summary>
    /// <returns>The last frame of the response.</returns>
    /// <exception cref="OperationCanceledException">The connection was aborted, and must be closed.</exception>
    internal static async ValueTask<ResponseFrame> HandleAsync(
        DriverConnection connection,
        RequestFrame request,
        IDriverOutput output
    )
    {
        var key = new WriteKey(request.Session, request.Number);
        ResponseFrame response;
        try
        {
            if (request.Transaction != connection.Token)
            {
                await connection.DisposeAsync();
                await connection.Database.Transactions.AbortAsync(request.Transaction, connection.Client.Caller);
            }

            if (!connection.IsInTransaction)
            {
                connection.Resume(StateOf(request, connection.Client.Caller));
            }

            DriverStatement? statement = request.Operation
                is DriverOperation.Split
                    or DriverOperation.Script
                    or DriverOperation.Outcome
                ? null
                : DriverStatement.Of(request.Sql);
            bool mayCommit = MayCommit(request, statement);
            if (await PreemptAsync(connection, request, statement, key, mayCommit) is { } preempted)
            {
                return Complete(connection, request, preempted);
            }

            key.CoversWholeTransaction =
                connection.UsesPost && mayCommit && !request.Transaction.IsOpen && request.Session != 0;
            SqlResult? result = await connection.RunAsync(request, statement, key, output);
            response = result is SqlFailure failure
                ? await ExplainAsync(connection, request, key, failure, mayCommit)
                : ResponseFrame.Done(result);
        }
        catch (Exception failure) when (DriverErrors.IsKnown(failure, connection.Aborted))
        {
            response = await RecoverAsync(connection, request, key, failure);
        }

        return Complete(connection, request, response);
    }

    /// <summary>Returns the response to a request that a transport has refused before it could be handled.</summary>
    /// <remarks>An open transaction is rolled back, because the request's token may not have been read.</remarks>
    /// <param name="connection">The connection.</param>
    /// <param name="refusal">The reason, which may apply only to this node.</param>
    /// <param name="mayHaveCommitted">Whether an earlier attempt may have committed.</param>
    internal static async ValueTask<ResponseFrame> RefuseAsync(
        DriverConnection connection,
        Exception refusal,
        bool mayHaveCommitted = false
    )
    {
        bool wasOpen = connection.IsInTransaction;
        await connection.DisposeAsync();
        HranaError error = DriverErrors.Convert(DriverErrors.Describe(refusal), new WriteKey(0, 0));
        return ResponseFrame.Error(
            wasOpen ? DriverAction.RestartTransaction
                : error.Code == DriverErrors.Unavailable ? DriverAction.Resend
                : mayHaveCommitted ? DriverAction.Unknown
                : DriverAction.Fail,
            DriverErrors.ToFailure(error)
        );
    }

    private static DriverState StateOf(RequestFrame request, Caller caller) =>
        !request.State.IsEmpty ? DriverState.Decode(request.State)
        // Without foreign keys, a transaction requires the permission to write.
        : request.Has(RequestOptions.ForeignKeysOff) && caller.Lacks(RequiredPermission.Writing) is null
            ? DriverState.WithoutForeignKeys
        : DriverState.Initial;

    // A query that turns out to write is a plain write, which its session deduplicates.
    private static bool MayCommit(RequestFrame request, DriverStatement? statement) =>
        request.Operation switch
        {
            DriverOperation.Script or DriverOperation.Outcome => true,
            DriverOperation.Split or DriverOperation.Describe => false,
            _ when statement!.IsEmpty => false,
            _ when request.Transaction.IsOpen || request.Begin != ImplicitBegin.None => statement.Info.Kind
                is StatementKind.Commit
                    or StatementKind.Release,
            _ => statement.Info is { IsControl: false, Kind: not StatementKind.Read },
        };

    // Returns the response to a request that must not run, or null.
    private static async ValueTask<ResponseFrame?> PreemptAsync(
        DriverConnection connection,
        RequestFrame request,
        DriverStatement? statement,
        WriteKey key,
        bool mayCommit
    )
    {
        bool isLost = request.Transaction.IsOpen && !connection.IsInTransaction;
        if (request.Operation == DriverOperation.Outcome && connection.IsInTransaction)
        {
            throw new HranaException(HranaException.Malformed, "look up an outcome outside a transaction");
        }

        if (request.Session == 0)
        {
            // A commit that finds no key has already ended its transaction, and a script would run twice.
            bool needsKey = mayCommit && !isLost && (statement is null || connection.MayHaveWritten);
            if (needsKey && await OpenSessionAsync(connection) is { } newKey)
            {
                return newKey;
            }
        }
        else if (
            mayCommit
            && !connection.IsInTransaction
            && (isLost || request.Has(RequestOptions.Resent) || request.Operation == DriverOperation.Outcome)
        )
        {
            return await ResolveAsync(connection, request, key) ?? (isLost ? Restart() : NotApplied());
        }
        else if (!isLost)
        {
            connection.Database.Sessions.Demand(key, connection.Client.Caller);
        }

        return !isLost ? null
            : request.Operation == DriverOperation.Execute && statement!.Info.Kind == StatementKind.Rollback
                ? ResponseFrame.Done()
            : Restart();

        static ResponseFrame Restart() =>
            ResponseFrame.Error(DriverAction.RestartTransaction, ResultCode.BusySnapshot, Gone);
    }

    private static ResponseFrame NotApplied(ulong? session = null)
    {
        var response = ResponseFrame.Error(
            DriverAction.NewKey,
            ResultCode.Busy,
            "the request had no effect; send it with a new key"
        );
        response.Session = session;
        return response;
    }

    // Returns null if the caller can't write.
    private static async ValueTask<ResponseFrame?> OpenSessionAsync(DriverConnection connection) =>
        await connection.Database.Sessions.OpenAsync(connection.Client.Caller, connection.Aborted) is { } session
            ? NotApplied(session)
            : null;

    // Returns null if no attempt has taken effect. No transaction may be open, because the fence waits for the lock.
    private static async ValueTask<ResponseFrame?> ResolveAsync(
        DriverConnection connection,
        RequestFrame request,
        WriteKey key
    )
    {
        WriteOutcome outcome;
        try
        {
            outcome = await connection.Database.Sessions.ResolveAsync(key, connection.Client.Caller);
        }
        catch (Exception failure) when (DriverErrors.IsKnown(failure, connection.Aborted))
        {
            bool isFinal = failure is RequestRefusedException || Failures.IsOfMissingGroup(failure);
            return isFinal ? Unknown(Failures.Text(failure)) : InDoubt(Failures.Text(failure));
        }

        if (outcome is not { Name: "applied", Answer: { } stored })
        {
            return outcome.Name == "rejected" ? null : Unknown(outcome.Message!);
        }

        connection.ResumeAfter(stored);
        SqlResult? result = DriverSessions.Summarize(stored);
        if (result is SqlFailure error)
        {
            return ResponseFrame.Error(
                request.Transaction.IsOpen ? DriverAction.RestartTransaction : DriverAction.Fail,
                error
            );
        }

        var response = ResponseFrame.Done(request.Operation == DriverOperation.Script ? null : result);
        response.Status = result is null ? ResponseStatus.ResultLost : ResponseStatus.None;
        return response;
    }

    private static ResponseFrame Unknown(string message) =>
        ResponseFrame.Error(DriverAction.Unknown, ResultCode.Error, message);

    private static ResponseFrame InDoubt(string message)
    {
        var response = ResponseFrame.Error(DriverAction.Resend, ResultCode.Busy, message);
        response.Status = ResponseStatus.MayHaveRun;
        return response;
    }

    // Returns the response for a SQL error.
    private static async ValueTask<ResponseFrame> ExplainAsync(
        DriverConnection connection,
        RequestFrame request,
        WriteKey key,
        SqlFailure failure,
        bool mayCommit
    )
    {
        // As in SQLite, a statement such as INSERT OR ROLLBACK ends the transaction by design.
        int code = ResultCode.Primary(failure.Code);
        bool isLost =
            connection.IsTransactionLost
            || (
                request.Transaction.IsOpen
                && !connection.IsInTransaction
                && (mayCommit || code != ResultCode.Constraint)
            );

        // The request may have waited for, or conflicted with, a copy of itself that a proxy has sent. The lookup must
        // first end the transaction that a script has left open.
        bool mayBeCopy = key.HasBegun && code == ResultCode.Busy;
        await (isLost || (mayBeCopy && connection.UsesPost) ? connection.RollbackAsync() : default);
        return (mayBeCopy && !connection.IsInTransaction ? await ResolveAsync(connection, request, key) : null)
            ?? ResponseFrame.Error(isLost ? DriverAction.RestartTransaction : DriverAction.Fail, failure);
    }

    // Returns the response for an exception.
    private static async ValueTask<ResponseFrame> RecoverAsync(
        DriverConnection connection,
        RequestFrame request,
        WriteKey key,
        Exception cause
    )
    {
        HranaError error = DriverErrors.Convert(DriverErrors.Describe(cause), key);
        SqlFailure failure = DriverErrors.ToFailure(error);
        await (DriverErrors.EndsTransaction(error) ? connection.RollbackAsync() : default);
        if (key.IsRepeated)
        {
            return await ResolveAsync(connection, request, key) ?? NotApplied();
        }

        // After a fence or too many conflicts, the key's numbers are used up, and only a lookup leads to a new key.
        bool isUsedUp =
            key.IsUsed
            && error.Code == DriverErrors.Unavailable
            && cause is RequestRefusedException or RejectedException { Reason: RejectReason.Fenced };
        if (error.Code == DriverErrors.UnknownOutcome || isUsedUp)
        {
            return InDoubt(error.Message);
        }

        bool needsSession = error.Code is DriverErrors.SessionExpired or WriteKey.Required or Failures.KeyReused;
        if (request.Transaction.IsOpen && !connection.IsInTransaction)
        {
            var restart = ResponseFrame.Error(DriverAction.RestartTransaction, failure);
            restart.Session = needsSession ? 0 : request.Session;
            return restart;
        }

        if (!needsSession)
        {
            bool isPassing = error.Code == DriverErrors.Unavailable;
            return ResponseFrame.Error(isPassing ? DriverAction.Resend : DriverAction.Fail, failure);
        }

        // Only a query that turns out to write gets here with an earlier attempt.
        if (key.IsUsed && error.Code == DriverErrors.SessionExpired && request.Has(RequestOptions.Resent))
        {
            return Unknown(UnknownOutcomeException.OfExpiredSession(key.Attempts.First()).Message);
        }

        try
        {
            // A caller that can't write continues without a key.
            return await OpenSessionAsync(connection)
                ?? (request.Session == 0 ? ResponseFrame.Error(DriverAction.Fail, failure) : NotApplied(session: 0));
        }
        catch (Exception unopened) when (DriverErrors.IsKnown(unopened, connection.Aborted))
        {
            return await RefuseAsync(connection, unopened);
        }
    }

    private static ResponseFrame Complete(DriverConnection connection, RequestFrame request, ResponseFrame response)
    {
        DriverState? state = connection.EndRequest(out long lastRowId);

        // A request that is sent again must start from the same state.
        if (state is not null && response.Action is not (DriverAction.Resend or DriverAction.NewKey))
        {
            response.State = state.Encode();
        }

        response.Session ??= request.Session;
        (response.LastRowId, response.Transaction) = (lastRowId, connection.Token);
        response.Status |= connection.Token.IsOpen ? ResponseStatus.InTransaction : 0;
        DriverDatabase database = connection.Database;
        if (database.Group.Leader is var leader && leader == database.Node)
        {
            response.Status |= ResponseStatus.Leader;
        }
        else
        {
            response.Leader = database.EncodeAddress(leader);
        }

        return response;
    }
}
