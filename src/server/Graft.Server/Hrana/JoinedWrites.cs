using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Runs consecutive writes of a batch as one request of the open transaction. On a follower, each request is a round
/// trip to the leader.
/// </summary>
/// <remarks>
/// Steps that may return rows run alone, because a result that exceeds the limit for one request ends the transaction.
/// </remarks>
internal sealed class JoinedWrites(ISqlConnection connection, IReadOnlyList<HranaStep> steps)
{
    private const int StatementsMax = 1000;

    // Far below the limit for one call to the leader.
    private const int BytesMax = 1 << 20;
    private const int BytesPerParameter = 16;

    // Otherwise, a batch of failing steps would send each step many times.
    private bool _hasFailed;

    /// <summary>Runs the next steps up to the first error, if at least two of them can share a request.</summary>
    /// <param name="done">The outcomes of the earlier steps, to which those of the joined steps are added.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <returns>The outcomes of the steps that ran, or null if the next step must run alone.</returns>
    internal async ValueTask<StepOutcome[]?> TryRunAsync(List<bool?> done, CancellationToken cancellation)
    {
        if (
            _hasFailed
            || connection.IsAutocommit
            || connection.IsAborted
            || Collect(done) is not { Count: > 1 } statements
        )
        {
            return null;
        }

        var outcomes = new StepOutcome[statements.Count];
        outcomes.AsSpan().Fill(StepOutcome.Done);
        try
        {
            connection.IsClosing = false;
            foreach (SqlResult result in (await connection.ExecuteAsync(statements, cancellation)).Results)
            {
                outcomes[result.Item] = StepOutcome.Of(result, steps[done.Count + result.Item].Statement.WantsRows);
            }
        }
        catch (Exception failure) when (HranaBatch.IsKnown(failure, cancellation))
        {
            outcomes[0] = StepOutcome.Failed(HranaError.Of(failure));
        }

        // A limit or a timeout discards the whole request, and the node doesn't report how far it had come.
        if (connection.IsAborted && outcomes[0].Error is { } error)
        {
            string note =
                $"this statement and the next {statements.Count - 1} ran as one request, and any of them may be the "
                + "cause; the transaction was rolled back";
            outcomes[0] = StepOutcome.Failed(error with { Message = $"{error.Message} ({note})" });
        }

        int failed = Array.FindIndex(outcomes, static outcome => outcome.Error is not null);
        _hasFailed = failed >= 0;
        outcomes = _hasFailed ? outcomes[..(failed + 1)] : outcomes;
        done.AddRange(outcomes.Select(static outcome => (bool?)(outcome.Error is null)));
        return outcomes;
    }

    // A request stops at its first error, so each condition is evaluated as if the earlier statements had succeeded.
    private List<SqlStatement> Collect(List<bool?> done)
    {
        var statements = new List<SqlStatement>();
        long bytes = 0;
        while (
            done.Count < steps.Count
            && statements.Count < StatementsMax
            && steps[done.Count].Condition?.Holds(done, isAutocommit: false) != false
            && TryBind(steps[done.Count].Statement) is { } statement
            && (bytes += SizeOf(statement)) <= BytesMax
        )
        {
            statements.Add(statement);
            done.Add(true);
        }

        done.RemoveRange(done.Count - statements.Count, statements.Count);
        return statements;
    }

    private static long SizeOf(SqlStatement statement) =>
        statement.TextBytes + statement.Parameters.Sum(static each => (long)each.Value.Length + BytesPerParameter);

    private static SqlStatement? TryBind(HranaStatement statement)
    {
        try
        {
            SqlStatement bound = StatementBinder.Bind(statement, out StatementScan scan);

            // The use of a lost counter rejects the whole request, before its first statement has run.
            return
                scan is { Info.ChangesRows: true, HasReturning: false }
                && CounterCalls.FindUse([new ConnectionStatement(bound, scan.Info)], CounterFunctions.All) is null
                ? bound
                : null;
        }
        catch (HranaException)
        {
            // The step reports this error when it runs alone.
            return null;
        }
    }
}
