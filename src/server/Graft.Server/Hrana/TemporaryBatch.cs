using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// A batch that creates a temporary object outside a transaction. All steps run as one atomic request, because a large
/// object lasts for only one request, and because the steps after a failed copy would otherwise still run.
/// </summary>
internal static class TemporaryBatch
{
    /// <summary>Returns the statements of such a batch; null if the steps must run one by one.</summary>
    internal static List<SqlStatement>? Find(IReadOnlyList<HranaStep> steps)
    {
        if (steps.Count < 2 || !steps.Any(CreatesTemporary))
        {
            return null;
        }

        var statements = new List<SqlStatement>();
        var successes = new List<bool?>();
        foreach ((HranaCondition? condition, HranaStatement statement) in steps)
        {
            // The condition must hold whenever all earlier steps succeed.
            if (condition?.Holds(successes, isAutocommit: true) == false)
            {
                return null;
            }

            successes.Add(true);
            try
            {
                statements.Add(StatementBinder.Bind(statement, out StatementScan scan));
                if (scan.Info.IsControl || scan.Info.Kind == StatementKind.Vacuum || ConnectionPragmas.IsSet(scan.Info))
                {
                    return null;
                }
            }
            catch (HranaException)
            {
                return null;
            }
        }

        return statements;
    }

    /// <summary>Returns the outcome of each step. After an error no step has taken effect.</summary>
    internal static async ValueTask<StepOutcome[]> RunAsync(
        ISqlConnection connection,
        IReadOnlyList<HranaStep> steps,
        List<SqlStatement> statements,
        CancellationToken cancellation
    )
    {
        var outcomes = new StepOutcome[steps.Count];
        try
        {
            SqlAnswer answer = await connection.ExecuteAsOneAsync(statements, TransactionMode.Deferred, cancellation);
            if (answer.FirstFailure is { } failure)
            {
                outcomes.AsSpan().Fill(StepOutcome.Failed(HranaError.Of(failure)));
                return outcomes;
            }

            outcomes.AsSpan().Fill(StepOutcome.Done);
            foreach (SqlResult result in answer.Results)
            {
                outcomes[result.Item] = StepOutcome.Of(result, steps[result.Item].Statement.WantsRows);
            }
        }
        catch (Exception failure) when (HranaBatch.IsKnown(failure, cancellation))
        {
            outcomes.AsSpan().Fill(StepOutcome.Failed(HranaError.Of(failure)));
        }

        return outcomes;
    }

    private static bool CreatesTemporary(HranaStep step) =>
        TemporaryStatements.CreatedName(step.Statement.Text.Sql.GetValueOrDefault().Span) is not null;
}
