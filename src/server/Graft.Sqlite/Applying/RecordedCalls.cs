namespace Graft.Sqlite;

/// <summary>Replays the calls of a transaction from the start.</summary>
internal static class RecordedCalls
{
    /// <summary>
    /// Runs the calls, restarting whenever a long value needs a higher value level (see <see cref="EntryMeter"/>). A
    /// call that has a digest must produce the same result as before.
    /// </summary>
    /// <param name="executor">The executor that runs the calls.</param>
    /// <param name="head">The transaction's settings.</param>
    /// <param name="calls">The calls. Their levels may be raised.</param>
    /// <param name="isAgain">Whether the calls were already run and rolled back.</param>
    /// <param name="at">The zero-based index of the call that stopped the run; the number of calls if none did.</param>
    /// <returns>The outcome; never <see cref="CallEnd.Rises"/>.</returns>
    /// <exception cref="SqliteException">An error local to this node.</exception>
    internal static CallEnd Run(
        CallExecutor executor,
        in TransactionHead head,
        IReadOnlyList<TransactionCall> calls,
        bool isAgain,
        out int at
    )
    {
        while (true)
        {
            executor.BeginCalls(head, isAgain);
            CallEnd end = CallEnd.Done;
            for (at = 0; at < calls.Count; at++)
            {
                end = executor.RunCall(calls[at]);
                if (
                    end == CallEnd.Done
                    && calls[at].Digest is { } before
                    && (
                        executor.TakenTable is not null
                        || executor.IsOutOfOrder
                        || (before != executor.AnswerDigest && !Planted.AnswerUnseen)
                    )
                )
                {
                    end = CallEnd.Differs;
                }

                if (end != CallEnd.Done)
                {
                    break;
                }
            }

            if (end != CallEnd.Rises)
            {
                return end;
            }

            // Raise the level of the later calls too. If each call could trigger a full restart, a command with many
            // calls would stall every node for hours.
            if (executor.RaisesLaterCalls(calls[at]))
            {
                for (int next = at; next < calls.Count; next++)
                {
                    calls[next].Level = Math.Max(calls[next].Level, executor.Level);
                }
            }

            isAgain = true;
        }
    }
}
