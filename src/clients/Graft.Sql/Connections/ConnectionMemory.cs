namespace Graft.Sqlite;

/// <summary>
/// Keeps a connection's state between requests. The state goes out with each request and comes back with the response.
/// </summary>
internal sealed class ConnectionMemory
{
    internal ConnectionState State { get; set; } = ConnectionState.Initial;

    internal PragmaFlags Pragmas
    {
        get => State.Pragmas;
        set => State = value == State.Pragmas ? State : State with { Pragmas = value };
    }

    /// <summary>The client's <see cref="ApplicationParameter"/>, if any.</summary>
    internal SqlParameter? Application { get; set; }

    /// <summary>The functions that the client has defined, if any.</summary>
    internal ClientFunctions? Functions { get; set; }

    /// <summary>The value of <see cref="TimeLimitPragma"/>.</summary>
    internal TimeSpan TimeLimit { get; set; }

    /// <summary>What follows the next commit, which determines the fate of large temporary objects.</summary>
    internal ConnectionFuture Future { get; set; }

    /// <inheritdoc cref="ConnectionState.MayEnd"/>
    internal bool MayEnd { get; set; }

    /// <summary>The counters whose values are unknown.</summary>
    internal CounterFunctions LostCounters { get; set; }

    /// <summary>Whether a write that may have changed temporary objects has an unknown outcome.</summary>
    internal bool IsTemporaryLost { get; set; }

    /// <summary>Whether the connection has run an <c>INSERT</c>.</summary>
    internal bool HasInserted { get; private set; }

    /// <summary>
    /// Returns the error for a successful write whose complete response lacks the state; otherwise null. Release
    /// 0.6.0 ignores the state until the database has been converted, so counters and pragmas would silently be wrong.
    /// </summary>
    /// <param name="response">The response.</param>
    /// <param name="outcome">What has happened to the write.</param>
    internal static SqlFailure? FindIgnoredState(SqlResponse response, string outcome) =>
        response is { Rest: null, Failure: null, First.Connection: null }
            ? new SqlFailure(
                SqlFailure.OfRequest,
                ResultCode.Error,
                $"{outcome}: the database still uses statement replication or old SQL rules, and has ignored this "
                    + "connection's pragmas and counters; upgrade all nodes, which converts the database"
            )
            : null;

    /// <summary>Returns the time that the next write or transaction asks for; zero for the cluster's limit.</summary>
    internal TimeSpan TimeLimitFor(ISqlBackend backend) => TimeLimit > TimeSpan.Zero ? TimeLimit : backend.TimeLimit;

    /// <summary>Returns the error for statements that the state forbids, or that need a lost part of it.</summary>
    internal SqlFailure? Validate(IReadOnlyList<ConnectionStatement> statements)
    {
        if (IsTemporaryLost)
        {
            return new SqlFailure(
                0,
                ResultCode.Abort,
                "the connection's temporary objects were lost together with the response to a write; "
                    + "check whether the write was applied, and open a new connection"
            );
        }

        return CounterCalls.FindUse(statements, LostCounters) is var (item, call)
            ? new SqlFailure(
                item,
                ResultCode.Authorization,
                $"the value of {call} was lost, because the connection was interrupted after an earlier write; "
                    + "use the value from the write's own result"
            )
            : null;
    }

    /// <summary>Combines statements with the state. Pass the response to <see cref="Accept"/>.</summary>
    /// <param name="statements">The statements. Must not be empty.</param>
    /// <param name="isInTransaction">Whether the statements run in an interactive transaction.</param>
    /// <param name="isFirst">Whether the node doesn't have the state yet.</param>
    internal ConnectionRequest Prepare(
        IReadOnlyList<ConnectionStatement> statements,
        bool isInTransaction,
        bool isFirst
    )
    {
        SqlStatement[] sent = statements is [var only]
            ? [only.Statement]
            : [.. statements.Select(static each => each.Statement)];
        if (isFirst && Application is { } application)
        {
            sent[0] = sent[0] with { Parameters = [.. sent[0].Parameters, application] };
        }

        ConnectionState state =
            (State.Future, State.MayEnd, State.Functions) == (Future, MayEnd, Functions)
                ? State
                : State with
                {
                    Future = Future,
                    MayEnd = MayEnd,
                    Functions = Functions,
                };
        state =
            state.Temporary is null || (isFirst && isInTransaction) ? state
            : isFirst ? state.For(sent)
            : state with { Temporary = null };
        return new ConnectionRequest(statements, sent, state, isInTransaction);
    }

    /// <summary>Updates the state from a response, or from the first chunk of a streamed one.</summary>
    internal void Accept(ConnectionRequest request, SqlAnswer answer)
    {
        IReadOnlyList<ConnectionStatement> statements = request.Statements;
        if (answer.Refusal is not null)
        {
            return;
        }

        HasInserted |= statements.Any(static each => each.Info.InsertsRows);
        for (int i = 0; i < answer.Results.Count; i++)
        {
            if (answer.Results[i] is not { Item: >= 0 } result)
            {
                continue;
            }

            ConnectionStatement statement = statements[result.Item];
            if (result is not SqlFailure && statement.Info.ChangesRows)
            {
                LostCounters &= ~(
                    result is SqlChange { RowsAffected: > 0 } or SqlRows { RowsAffected: > 0 } or SqlRows { Count: > 0 }
                        ? CounterCalls.SetBy(statement.Info)
                        : CounterFunctions.Changes
                );
            }
        }

        if (answer.Connection is { } returnedState && (request.IsInTransaction || !returnedState.IsUnchanged))
        {
            // A call that changed nothing may follow one whose last chunk, and so its state, was never read.
            State = State.After(
                returnedState.IsUnchanged
                    ? answer with
                    {
                        Connection = returnedState with { IsUnchanged = false },
                    }
                    : answer
            );
        }
    }
}
