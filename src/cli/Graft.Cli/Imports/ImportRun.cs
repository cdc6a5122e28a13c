using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Sends import steps in size-limited requests. Each request is applied atomically and at most once.</summary>
/// <param name="run">The current invocation.</param>
/// <param name="connection">The connection to the cluster.</param>
/// <param name="noun">The word for a step in messages: row or statement.</param>
/// <param name="resumeCommand">The command that resumes the import, without the number of steps to skip.</param>
internal sealed class ImportRun(Invocation run, Connection connection, string noun, string resumeCommand)
{
    internal const string StatementNoun = "statement";
    internal const string SplitHint =
        $"to allow batches, so that a failure can leave part of a transaction stored, add {SqlPlan.SplitFlag}";

    // Half of a node's default request limit, and small enough to barely affect readers.
    private const int RequestBytesMax = 512 << 10;
    private const int StepsMax = 2000;
    private static readonly SqlStatement DeferForeignKeys = new("PRAGMA defer_foreign_keys=ON");

    private readonly ClientBackend _backend = new(run, connection.Client) { ResolvesTimeouts = true };
    private readonly ConnectionMemory _memory = new();
    private ConnectionStatement? _last;
    private long _skipped;

    /// <summary>The number of steps imported so far, counted from the start of the file.</summary>
    internal long Done { get; private set; }

    /// <summary>The source of the steps, if they are rows that may be joined into larger statements.</summary>
    internal RowInsert? Rows { get; init; }

    internal int Requests { get; private set; }

    /// <summary>The log index of the last request, or zero within the shell's open transaction.</summary>
    internal ulong Index => _backend.Index;

    /// <summary>Whether steps of this number and total size fit in an ordinary batch.</summary>
    internal static bool FitsBatch(long count, long bytes) => count <= StepsMax && bytes <= RequestBytesMax;

    /// <param name="steps">All steps in the file.</param>
    /// <param name="skip">The number of steps that are already in the database.</param>
    /// <param name="first">The statement that creates a new table, to include in the first request, or null.</param>
    /// <param name="total">The total number of steps, if known.</param>
    /// <param name="cancellation">Stops the import. The outcome of a request in flight is then unknown.</param>
    internal async Task SendAsync(
        IEnumerable<ImportStep> steps,
        long skip,
        SqlStatement? first,
        long? total,
        CancellationToken cancellation
    )
    {
        using var bar = new TransferBar(run, "importing", total, count => Words.Count(count, noun));
        Done = _skipped = skip;

        // The next batch is built while one is in flight, but is sent only after that one has been stored.
        Task sending = Task.CompletedTask;
        try
        {
            foreach ((List<ImportStep> batch, long size) in InBatches(SkipFirst(steps, skip)))
            {
                await sending;
                bar.Report(Done);
                sending = FlushAsync(batch, size, first, cancellation);
                first = null;
            }
        }
        finally
        {
            await sending;
        }

        if (first is not null)
        {
            await FlushAsync([], 0, first, cancellation);
        }

        await ImportStatistics.UpdateAsync(run, connection, Done, cancellation);
    }

    // Steps that must stay together get a request of their own if they exceed a batch.
    private static IEnumerable<(List<ImportStep> Steps, long Size)> InBatches(IEnumerable<ImportStep> steps)
    {
        List<ImportStep> batch = [];
        List<ImportStep> joined = [];
        (long size, long joinedSize) = (0, 0);
        using IEnumerator<ImportStep> next = steps.GetEnumerator();
        for (bool hasNext = next.MoveNext(); hasNext; )
        {
            do
            {
                joined.Add(next.Current);
                joinedSize += next.Current.Size;
                hasNext = next.MoveNext();
            } while (hasNext && next.Current.JoinsPrevious);

            if (
                batch.Count > 0
                && (
                    !FitsBatch(batch.Count + joined.Count, size + joinedSize)
                    || batch[0].AreKeysOff != joined[0].AreKeysOff
                )
            )
            {
                yield return (batch, size);
                (batch, size) = (new(Math.Min(batch.Count, StepsMax)), 0);
            }

            batch.AddRange(joined);
            joined.Clear();
            (size, joinedSize) = (size + joinedSize, 0);
        }

        if (batch.Count > 0)
        {
            yield return (batch, size);
        }
    }

    private IEnumerable<ImportStep> SkipFirst(IEnumerable<ImportStep> steps, long count)
    {
        foreach (ImportStep step in steps)
        {
            if (count-- > 0)
            {
                Skip(step);
            }
            else
            {
                yield return step;
            }
        }
    }

    private async Task FlushAsync(
        List<ImportStep> batch,
        long size,
        SqlStatement? first,
        CancellationToken cancellation
    )
    {
        // Defer foreign key checks, except in the shell's open transaction, where the pragma would also affect all
        // later statements.
        SqlStatement?[] wanted = [run.Terminal.Transaction is null ? DeferForeignKeys : null, first];
        SqlStatement[] before = [.. wanted.OfType<SqlStatement>()];
        bool isLargeTransaction = batch.Count > 1 && !FitsBatch(batch.Count, size);
        _backend.RunsScript = () => isLargeTransaction;
        _memory.Pragmas = batch is [{ AreKeysOff: true }, ..]
            ? _memory.Pragmas | PragmaFlags.ForeignKeysOff
            : _memory.Pragmas & ~PragmaFlags.ForeignKeysOff;

        // A statement with several rows is faster, but its error doesn't identify the row. Such an error undoes
        // the request, so it is repeated row by row. An error of the whole request may follow a successful write.
        SqlAnswer? answer = null;
        if (Rows?.Join(batch) is { } joined && joined.Count < batch.Count)
        {
            answer = await CallAsync([.. before, .. joined], batch, cancellation);
        }

        if (answer is null || answer.FirstFailure is { Item: >= 0 })
        {
            answer = await CallAsync([.. before, .. batch.Select(static step => step.Statement)], batch, cancellation);
        }

        if (answer.FirstFailure is { } failure)
        {
            int at = failure.Item - before.Length;
            bool isOfParent = failure.Code == ResultCode.ConstraintForeignKey;
            string where = at >= 0 && at < batch.Count && !isOfParent ? $"line {Words.Number(batch[at].Line)}: " : "";
            throw new FailureException(
                WithProgress(
                    new Failure(FailureCode.Sql, $"{where}{failure.Message}")
                    {
                        // Foreign keys are checked after the last step, which may not be the one that violates them.
                        Facts = isOfParent
                            ?
                            [
                                $"one of lines {Words.Number(batch[0].Line)} to {Words.Number(batch[^1].Line)} "
                                    + "references a row that does not exist",
                            ]
                            : [],
                    },
                    batch,
                    mayFitIfSplit: isLargeTransaction && SqlUnit.IsTooExpensive(failure.Message)
                )
            );
        }

        Done += batch.Count;
        Requests++;
    }

    private async Task<SqlAnswer> CallAsync(
        SqlStatement[] statements,
        List<ImportStep> batch,
        CancellationToken cancellation
    )
    {
        try
        {
            return run.Terminal.Transaction is { } transaction
                ? await transaction(statements, cancellation)
                : await connection.CallAsync(
                    CallKind.Write,
                    (_, cancel) => WriteAsync(statements, cancel),
                    cancellation
                );
        }
        catch (FailureException failed)
        {
            throw new FailureException(WithProgress(failed.Failure, batch));
        }
    }

    // A resumed import has the pragmas of the skipped statements, but not their counters and temporary objects.
    private void Skip(ImportStep step)
    {
        StatementInfo info = Classify(step.Statement).Info;
        if (info.CreatesTemporary)
        {
            throw Failure.Usage(
                $"--skip can't skip line {Words.Number(step.Line)}, which creates a temporary object that later "
                    + "statements may need; remove the imported statements from the file instead"
            );
        }

        _memory.Pragmas = ConnectionPragmas.Apply(_memory.Pragmas, info, isInTransaction: false);
        _memory.LostCounters = CounterFunctions.All;
    }

    // All rows of a file share one statement text.
    private ConnectionStatement Classify(SqlStatement statement) =>
        _last =
            _last?.Statement.Sql == statement.Sql
                ? _last with
                {
                    Statement = statement,
                }
                : ConnectionStatement.Of(statement);

    private async Task<SqlAnswer> WriteAsync(SqlStatement[] statements, CancellationToken cancellation)
    {
        await using var sql = new SqlConnection(_backend, _memory);
        return (await sql.ExecuteAsync([.. statements.Select(Classify)], ExecutionOptions.Atomic, cancellation)).First;
    }

    private Failure WithProgress(Failure failure, List<ImportStep> batch, bool mayFitIfSplit = false)
    {
        if (run.Terminal.Transaction is not null)
        {
            return failure with
            {
                Facts =
                [
                    .. failure.Facts,
                    $"the open transaction contains {Words.Count(Done, noun)} from the file; "
                        + "use ROLLBACK to discard them",
                ],
                Outcome = Outcome.NotApplied,
            };
        }

        string[] none = [];
        string resume =
            $"{resumeCommand} --skip {Done.ToString(CultureInfo.InvariantCulture)}{run.Seeds.CommandSuffix}";
        bool isUnknown = failure.Outcome == Outcome.Unknown;
        string remainder = isUnknown
            ? $"the outcome of the next {Words.Count(batch.Count, noun)} is unknown: "
                + "check the database before resuming"
            : "the rest of the file was not";
        return failure with
        {
            Facts =
            [
                .. failure.Facts,
                Done == 0 ? $"no {noun} {(isUnknown ? $"is known to have been imported; {remainder}" : "was imported")}"
                : Done == 1 ? $"the first {noun} was imported; {remainder}"
                : $"the first {Words.Count(Done, noun)} were imported; {remainder}",
                .. Done > 0 && noun == StatementNoun && batch is [var next, ..] ? [DescribePosition(next)] : none,
            ],

            // Repeating the command would repeat the stored batches.
            IsRetryable = failure.IsRetryable && Done == _skipped,
            Outcome =
                isUnknown ? Outcome.Unknown
                : Done == 0 ? Outcome.NotApplied
                : Outcome.None,
            Hints = [.. Done == 0 || isUnknown ? failure.Hints : [resume], .. mayFitIfSplit ? [SplitHint] : none],
        };
    }

    // The count of statements omits BEGIN and COMMIT, so only a line identifies the position.
    private static string DescribePosition(ImportStep next) =>
        $"the next statement is on line {Words.Number(next.Line)}"
        + (
            next.ContinuedLine > 0
                ? $"; the transaction on line {Words.Number(next.ContinuedLine)} was split, and is stored up to there"
                : ""
        );
}
