namespace Graft.Sqlite;

/// <summary>
/// Commits an interactive transaction that ran on one node, by replaying its calls at the commit's log position. The
/// replay runs on the leader, or on every node under statement replication.
/// </summary>
/// <remarks>
/// The transaction commits only if every call produces the result that the client saw. Otherwise nothing is applied.
/// </remarks>
internal sealed class TransactionReplay(CallExecutor executor, WriterSession session)
{
    /// <summary>The maximum time between the start of a transaction and the timestamp of its log entry.</summary>
    internal static readonly TimeSpan AgeMax = TimeSpan.FromMinutes(15);

    // The originating node's clock may be ahead of the log's clock.
    private static readonly TimeSpan AheadMax = TimeSpan.FromMinutes(1);

    private SqlErrors Errors => session.Errors;

    /// <summary>Runs an entry.</summary>
    /// <param name="body">The bytes after the command's kind.</param>
    /// <param name="at">The entry's log position and timestamp.</param>
    /// <param name="skipped">
    /// The earlier rejection, if the entry rolled back the batch's transaction, and the statements to skip.
    /// </param>
    /// <exception cref="SqlFormatException">The command is malformed; nothing was executed.</exception>
    /// <exception cref="SqliteException">An error local to this node. The state is now unknown.</exception>
    internal EntryEnd Run(ReadOnlyMemory<byte> body, in AppliedAt at, IReadOnlyList<SkippedStatement> skipped)
    {
        TransactionCall[] calls = TransactionCodec.Read(
            body,
            out TransactionHead head,
            session.Rules.TellsResults,
            session.Rules.MarksCheapCommits,
            session.Rules.HasUuids,
            session.Rules.OrdersTimes
        );
        SkippedStatement? rejection = skipped.FirstOrDefault(static skip => !skip.FailsAlone)
            ?? WhyNotAt(head.Time, at.Time);
        if (rejection is not null)
        {
            return new EntryEnd(executor.RefuseWhole(rejection), null);
        }

        if (executor.IsPrepared)
        {
            return new EntryEnd(executor.KeepCalls(), null);
        }

        foreach (TransactionCall call in calls)
        {
            call.Time = session.Clock.Adjust(call.Time, at.Time);
        }

        // The empty call at the end checks whether the transaction can be committed.
        executor.Skip(skipped);
        CallEnd end = RecordedCalls.Run(
            executor,
            head,
            [.. calls, new TransactionCall(default)],
            isAgain: false,
            out int last
        );

        // On the originating node, every result was within the size limit and nothing prevented the commit. So a result
        // that is now too large, or a failed commit check, is a conflict.
        bool isConflict =
            end is CallEnd.Lost or CallEnd.Differs
            || (end == CallEnd.Refused && executor.HasLongAnswer)
            || (end == CallEnd.Done && executor.HasFailed);
        string conflict = isConflict ? executor.DescribeConflict(Math.Min(last, calls.Length), calls.Length) : "";
        if (end == CallEnd.Differs && executor.TakenTable is { } table)
        {
            session.Hooks.OpenIds?.RecordConflict(table);
            conflict = Errors.RowIdConflict(table);
        }

        switch (end)
        {
            case CallEnd.Lost:
                return new EntryEnd(null, executor.EndLost(ResultCode.BusySnapshot, conflict));
            case CallEnd.Refused when !isConflict:
                return new EntryEnd(executor.TakeRefusal(), null);
            default:
                return new EntryEnd(
                    isConflict ? executor.UndoCalls(ResultCode.BusySnapshot, conflict) : executor.KeepCalls(),
                    null
                );
        }
    }

    private SkippedStatement? WhyNotAt(DateTimeOffset began, DateTimeOffset now)
    {
        if (now - began > AgeMax)
        {
            return Whole(ResultCode.BusySnapshot, Errors.TransactionTooOld(AgeMax.TotalMinutes));
        }

        double seconds = Math.Round((began - now).TotalSeconds);
        return began - now <= AheadMax ? null : Whole(ResultCode.Error, Errors.ClockAhead(seconds));
    }

    private static SkippedStatement Whole(int code, string reason) =>
        new(SkippedStatement.Whole, code, reason, 0, default);
}
