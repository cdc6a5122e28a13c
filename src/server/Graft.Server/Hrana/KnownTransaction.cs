using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// A batch that forms a complete transaction: <c>BEGIN</c>, statements that each depend on the previous one succeeding,
/// <c>COMMIT</c>, and <c>ROLLBACK</c> if the commit didn't succeed. Such a batch runs as one request, and therefore
/// never conflicts with other transactions.
/// </summary>
/// <remarks>libSQL clients send this pattern for <c>batch()</c> and <c>migrate()</c>.</remarks>
internal sealed class KnownTransaction
{
    // SQLITE_TOOBIG, also used for a result that exceeds its size limit.
    private const int TooBig = 18;

    private readonly IReadOnlyList<HranaStep> _steps;
    private readonly List<SqlStatement> _statements = [];

    // The index of the BEGIN step, and so the number of statements before BEGIN: one if foreign keys are switched off
    // first, otherwise zero.
    private int _begin;
    private int _commit;
    private TransactionMode _mode;

    private KnownTransaction(IReadOnlyList<HranaStep> steps) => _steps = steps;

    /// <summary>The index of the <c>BEGIN</c> step.</summary>
    internal int Begin => _begin;

    /// <summary>Recognizes a batch of the form BEGIN, statements, COMMIT, conditional ROLLBACK.</summary>
    /// <returns>Null if the batch doesn't match.</returns>
    internal static KnownTransaction? Find(IReadOnlyList<HranaStep> steps)
    {
        var found = new KnownTransaction(steps);
        return steps.Count >= 3 && found.IsKnown() ? found : null;
    }

    /// <summary>Runs the transaction.</summary>
    /// <returns>
    /// The outcome of each step, or null if the result exceeds the limit for one request or a read-only transaction
    /// failed. In these cases the transaction had no effect.
    /// </returns>
    internal async ValueTask<StepOutcome[]?> RunAsync(ISqlConnection connection, CancellationToken cancellation)
    {
        var outcomes = new StepOutcome[_steps.Count];
        outcomes.AsSpan().Fill(StepOutcome.Done);
        outcomes[_commit + 1] = default;
        if (_statements.Count == _begin)
        {
            return outcomes;
        }

        SqlAnswer answer = await connection.ExecuteAsOneAsync(_statements, _mode, cancellation);
        if (answer.FirstFailure is { } failure && (failure.Code == TooBig || _mode == TransactionMode.ReadOnly))
        {
            return null;
        }

        var results = new SqlResult?[_statements.Count];
        foreach (SqlResult result in answer.Results)
        {
            results[result.Item] = result;
        }

        (int failed, HranaError? error) = FindFailure(answer, results);
        for (int item = _begin; item < _statements.Count; item++)
        {
            int step = item + 1;
            outcomes[step] =
                item < failed ? StepOutcome.Of(results[item], _steps[step].Statement.WantsRows)
                : item == failed ? StepOutcome.Failed(error!)
                : default;
        }

        if (error is not null)
        {
            outcomes[_commit] = failed == _statements.Count ? StepOutcome.Failed(error) : default;
            outcomes[_commit + 1] = StepOutcome.Done;
            outcomes[_begin] = failed < _begin ? StepOutcome.Failed(error) : StepOutcome.Done;
        }

        return outcomes;
    }

    // A failure of the whole request is attributed to the first statement without a result, or to COMMIT if all have
    // one.
    private static (int Item, HranaError? Error) FindFailure(SqlAnswer answer, SqlResult?[] results)
    {
        SqlFailure? failure = answer.FirstFailure;
        int item =
            failure is null ? results.Length
            : failure.Item >= 0 ? failure.Item
            : Array.IndexOf(results, null) is >= 0 and var missing ? missing
            : results.Length;
        return (item, failure is null ? null : HranaError.Of(failure));
    }

    private bool IsKnown()
    {
        StatementScan first = StatementScan.Of(TextOf(0));
        if (_steps[0].Condition is null && first.Info.ForeignKeys == false)
        {
            _statements.Add(new SqlStatement("PRAGMA foreign_keys=OFF"));
            _begin = 1;
            first = StatementScan.Of(TextOf(1));
        }

        _mode = first.Info.Mode;
        if (
            first is not { Info.Kind: StatementKind.Begin, Count: 1 }
            || (_mode == TransactionMode.ReadOnly && _begin > 0)
            || _steps[_begin].Condition is not null
        )
        {
            return false;
        }

        for (_commit = _begin + 1; _commit < _steps.Count; _commit++)
        {
            if (!NeedsSuccessOf(_steps[_commit].Condition, _commit - 1))
            {
                return false;
            }

            SqlStatement statement;
            StatementScan scan;
            try
            {
                statement = StatementBinder.Bind(_steps[_commit].Statement, out scan);
            }
            catch (HranaException)
            {
                // Fall back to running step by step, so that the earlier statements still get their results.
                return false;
            }

            if (new ConnectionStatement(statement, scan.Info).RunsAlone)
            {
                return scan.Info.Kind == StatementKind.Commit && HasExpectedEnding();
            }

            // The interactive path rejects a read-only transaction's writes, except those to temporary objects.
            if (_mode == TransactionMode.ReadOnly && scan.Info.Kind != StatementKind.Read)
            {
                return false;
            }

            _statements.Add(statement);
        }

        return false;
    }

    private bool HasExpectedEnding()
    {
        int at = _commit + 1;
        bool rollsBack =
            at < _steps.Count
            && _steps[at].Condition is HranaCondition.Not(HranaCondition.Ok(var step))
            && step == _commit
            && StatementInfo.Of(TextOf(at)).Kind == StatementKind.Rollback;
        at++;

        // Foreign keys are switched back on after every request anyway.
        bool switchesBack =
            _begin == 1
            && at == _steps.Count - 1
            && _steps[at].Condition is null
            && StatementInfo.Of(TextOf(at)).ForeignKeys == true;
        return rollsBack && (at == _steps.Count || switchesBack) && (_begin == 0 || switchesBack);
    }

    // Newer clients add the condition that a transaction is open, which is always true here.
    private static bool NeedsSuccessOf(HranaCondition? condition, int step) =>
        condition switch
        {
            HranaCondition.Ok(var needed) => needed == step,
            HranaCondition.And(var all) => all.Contains(new HranaCondition.Ok(step))
                && all.All(operand =>
                    operand is HranaCondition.Not(HranaCondition.IsAutocommit)
                    || (operand is HranaCondition.Ok(var other) && other < step + 1)
                ),
            _ => false,
        };

    private ReadOnlySpan<byte> TextOf(int step) => _steps[step].Statement.Text.Sql.GetValueOrDefault().Span;
}
