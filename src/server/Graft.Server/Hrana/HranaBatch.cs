using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Runs the steps of a batch.</summary>
internal static class HranaBatch
{
    /// <summary>Runs the steps in order, lazily as their outcomes are enumerated.</summary>
    /// <param name="connection">The connection to run them on.</param>
    /// <param name="steps">The steps.</param>
    /// <param name="isFull">
    /// Returns whether the response is too large for more rows. After that, only steps that return no rows
    /// (<see cref="MayReturnRows"/>) still run.
    /// </param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <returns>The outcome of each step.</returns>
    internal static async IAsyncEnumerable<StepOutcome> RunAsync(
        ISqlConnection connection,
        IReadOnlyList<HranaStep> steps,
        Func<bool> isFull,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        if (await TryRunKnownAsync(connection, steps, cancellation) is { } outcomes)
        {
            foreach (StepOutcome outcome in outcomes)
            {
                yield return outcome;
            }

            yield break;
        }

        connection.IsClosing &= steps.Count == 1;
        int guardedFrom = FindFirstGuarded(connection, steps);
        var done = new List<bool?>();
        var writes = new JoinedWrites(connection, steps);
        while (done.Count < steps.Count)
        {
            connection.MayClose = done.Count >= guardedFrom;
            if (!isFull() && await writes.TryRunAsync(done, cancellation) is { } joined)
            {
                foreach (StepOutcome each in joined)
                {
                    yield return each;
                }

                continue;
            }

            (HranaCondition? condition, HranaStatement statement) = steps[done.Count];
            StepOutcome outcome =
                condition?.Holds(done, connection.IsAutocommit) == false ? default
                : isFull() && MayReturnRows(statement)
                    ? StepOutcome.Failed(new HranaError(HranaWriter.Full, "RESPONSE_TOO_LARGE"))
                : await RunAsync(connection, statement, cancellation);
            done.Add(outcome is { Result: null, Error: null } ? null : outcome.Error is null);
            yield return outcome;
        }
    }

    /// <summary>Runs the steps in order and streams their rows as they are produced.</summary>
    /// <param name="connection">The connection to run them on.</param>
    /// <param name="steps">The steps.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    internal static async IAsyncEnumerable<HranaEntry> StreamAsync(
        ISqlConnection connection,
        IReadOnlyList<HranaStep> steps,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        if (await TryRunKnownAsync(connection, steps, cancellation) is { } outcomes)
        {
            foreach (HranaEntry entry in HranaEntry.Of(0, outcomes))
            {
                yield return entry;
            }

            yield break;
        }

        int guardedFrom = FindFirstGuarded(connection, steps);
        var done = new List<bool?>();
        var writes = new JoinedWrites(connection, steps);
        for (int step = 0; step < steps.Count; step = done.Count)
        {
            connection.MayClose = step >= guardedFrom;
            if (await writes.TryRunAsync(done, cancellation) is { } joined)
            {
                foreach (HranaEntry entry in HranaEntry.Of(step, joined))
                {
                    yield return entry;
                }

                continue;
            }

            (HranaCondition? condition, HranaStatement statement) = steps[step];
            bool runs = condition?.Holds(done, connection.IsAutocommit) != false;
            done.Add(null);
            if (runs)
            {
                await foreach (HranaEntry entry in StreamAsync(connection, step, statement, cancellation))
                {
                    done[step] = entry.Outcome.Error is null;
                    yield return entry;
                }
            }
        }
    }

    /// <summary>Runs one statement.</summary>
    /// <exception cref="OperationCanceledException">The client disconnected.</exception>
    internal static async ValueTask<StepOutcome> RunAsync(
        ISqlConnection connection,
        HranaStatement statement,
        CancellationToken cancellation
    )
    {
        try
        {
            SqlStatement bound = StatementBinder.Bind(statement, out _);
            SqlAnswer answer = await connection.ExecuteAsync([bound], cancellation);
            SqlResult? last = answer.Results is [.., var result] ? result : null;
            return StepOutcome.Of(answer.FirstFailure ?? last, statement.WantsRows);
        }
        catch (Exception failure) when (IsKnown(failure, cancellation))
        {
            return StepOutcome.Failed(HranaError.Of(failure));
        }
    }

    /// <summary>
    /// Whether a statement can add rows to the response. Clients ask for rows by default, even with <c>ROLLBACK</c>.
    /// </summary>
    internal static bool MayReturnRows(HranaStatement statement) =>
        statement.WantsRows && !StatementInfo.Of(statement.Text.Sql.GetValueOrDefault().Span).IsControl;

    /// <summary>Whether a failure is an expected one and the client is still connected to receive the error.</summary>
    internal static bool IsKnown(Exception failure, CancellationToken cancellation) =>
        (failure is HranaException || Failures.IsKnown(failure)) && !cancellation.IsCancellationRequested;

    private static async IAsyncEnumerable<HranaEntry> StreamAsync(
        ISqlConnection connection,
        int step,
        HranaStatement statement,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        IAsyncEnumerator<SqlResult>? results = null;
        try
        {
            StepOutcome last = default;
            while (true)
            {
                StepOutcome next;
                try
                {
                    results ??= connection
                        .StreamAsync(StatementBinder.Bind(statement, out _), cancellation)
                        .GetAsyncEnumerator(cancellation);
                    next = await results.MoveNextAsync()
                        ? StepOutcome.Of(results.Current, statement.WantsRows)
                        : default;
                }
                catch (Exception failure) when (IsKnown(failure, cancellation))
                {
                    next = StepOutcome.Failed(HranaError.Of(failure));
                }

                if (next.Error is not null)
                {
                    yield return new HranaEntry(step, next, HranaEntry.End);
                    yield break;
                }

                if (last.Result is null)
                {
                    last = next.Result is null ? StepOutcome.Done : next;
                    yield return new HranaEntry(step, last, HranaEntry.Begin);
                }

                if (next.Result is null)
                {
                    yield return new HranaEntry(step, last, HranaEntry.End);
                    yield break;
                }

                last = next;
                foreach (HranaEntry row in HranaEntry.RowsOf(step, next))
                {
                    yield return row;
                }
            }
        }
        finally
        {
            await (results?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
    }

    private static int FindFirstGuarded(ISqlConnection connection, IReadOnlyList<HranaStep> steps) =>
        connection.MayClose
            ? TemporaryUses.FindLast(steps.Select(static step => step.Statement.Text.Sql.GetValueOrDefault()))
            : steps.Count;

    // Returns null if the batch needn't or can't run as one request. The steps then run one by one.
    private static async ValueTask<StepOutcome[]?> TryRunKnownAsync(
        ISqlConnection connection,
        IReadOnlyList<HranaStep> steps,
        CancellationToken cancellation
    )
    {
        if (!connection.IsAutocommit)
        {
            return null;
        }

        if (KnownTransaction.Find(steps) is not { } known)
        {
            return TemporaryBatch.Find(steps) is { } statements
                ? await TemporaryBatch.RunAsync(connection, steps, statements, cancellation)
                : null;
        }

        try
        {
            return await known.RunAsync(connection, cancellation);
        }
        catch (Exception failure) when (IsKnown(failure, cancellation))
        {
            return known.Reject(HranaError.Of(failure));
        }
    }
}
