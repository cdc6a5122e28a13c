namespace Graft.Sqlite;

/// <summary><content>Runs an SQL script that was too long for a request and was uploaded in chunks.</content></summary>
internal sealed partial class EntryExecutor
{
    /// <summary>Runs the uploaded script atomically.</summary>
    /// <param name="stepBudget">The output of <see cref="WriteAllowance.Encode"/>.</param>
    /// <param name="at">The timestamp and seed.</param>
    /// <param name="skipped">Statements of the script that rolled back the transaction in earlier attempts.</param>
    /// <exception cref="SqliteException">An error local to this node. The state is now unknown.</exception>
    internal EntryEnd RunLoaded(long stepBudget, in AppliedAt at, IReadOnlyList<SkippedStatement> skipped)
    {
        _head = new SqlCommandHead(
            AllOrNothing: true,
            BindStrictly: false,
            Math.Min(stepBudget, SqlRequest.StepBudgetMax),
            SqlFormat.CommandAnswerBytesMax
        )
        {
            TimeLimit = WriteAllowance.TimeOf(stepBudget),
        };
        _binder.Clear();
        return RunToEnd(default, isLoaded: true, at, skipped);
    }

    // Return only the first error, or else the last statement's result: a million results would not fit in a response.
    private void RunLoaded(SqlAnswerMark start)
    {
        var text = new LoadedText(session);
        while (CanContinue() && text.Next() is { IsEmpty: false } sql)
        {
            _answer.RollBack(start);
            if (sql.Length > session.Rules.SqlBytesMax)
            {
                Fail(ResultCode.TooBig, session.Errors.StatementTooLong(session.Rules.SqlBytesMax));
            }
            else if (sql.Contains((byte)0))
            {
                Fail(ResultCode.Error, session.Errors.NulCharacter);
            }
            else
            {
                RunText(sql, isOnlyItem: false);
            }
        }
    }
}
