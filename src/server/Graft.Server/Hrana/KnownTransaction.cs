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

        if (answer.Refusal is { } refusal)
        {
            return Reject(HranaError.Of(refusal));
        }

        var results = new SqlResult?[_statements.Count];
        (int failed, HranaError? error) = (results.Length, null);
        foreach (SqlResult result in answer.Results)
        {
            if (result is not SqlFailure own)
            {
                results[result.Item] = result;
                continue;
            }

            // A deferred foreign key fails after the last statement has succeeded, and so at COMMIT.
            bool isDeferred = own.Code == ResultCode.ConstraintForeignKey && results[own.Item] is not null;
            (failed, error) = (isDeferred ? results.Length : own.Item, HranaError.Of(own));
        }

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

    /// <summary>Returns the outcome of each step after an error of the whole request.</summary>
    /// <remarks>
    /// No statement is known to be the cause, so the error belongs to <c>BEGIN</c>, which clients check first and pass
    /// on without a statement's index.
    /// </remarks>
    internal StepOutcome[] Reject(HranaError error)
    {
        var outcomes = new StepOutcome[_steps.Count];
        outcomes[_begin] = StepOutcome.Failed(error);
        return outcomes;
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
