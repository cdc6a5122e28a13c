using System.Globalization;
using Graft.Client;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Sends import steps in size-limited requests. Each request is applied atomically and at most once.</summary>
/// <param name="run">The current invocation.</param>
/// <param name="connection">The connection to the cluster.</param>
/// <param name="noun">The word for a step in messages: row or statement.</param>
/// <param name="again">The command that resumes the import, without the number of steps to skip.</param>
internal sealed class ImportRun(Invocation run, Connection connection, string noun, string again)
{
    // Half of a node's default request limit, and small enough to barely affect readers.
    private const int RequestBytesMax = 512 << 10;
    private const int StepsMax = 2000;
    private static readonly SqlStatement DeferForeignKeys = new("PRAGMA defer_foreign_keys=ON");

    private readonly List<ImportStep> _batch = [];
    private long _size;

    /// <summary>The number of steps in the database, counted from the start of the file.</summary>
    internal long Done { get; private set; }

    internal int Requests { get; private set; }

    /// <summary>The log index of the last request.</summary>
    internal ulong Index { get; private set; }

    /// <param name="steps">All steps in the file.</param>
    /// <param name="skip">The number of steps that are already in the database.</param>
    /// <param name="first">A statement to include in the first request, which creates the table if it is new.</param>
    /// <param name="total">The total number of steps, if known.</param>
    /// <param name="cancellation">Stops the import between requests.</param>
    internal async Task SendAsync(
        IEnumerable<ImportStep> steps,
        long skip,
        SqlStatement? first,
        long? total,
        CancellationToken cancellation
    )
    {
        using var bar = new TransferBar(run, "importing", total, count => Words.Count(count, noun));
        Done = skip;
        foreach (ImportStep step in steps.Skip((int)Math.Min(skip, int.MaxValue)))
        {
            if (_batch.Count > 0 && (_size + step.Size > RequestBytesMax || _batch.Count == StepsMax))
            {
                first = await FlushAsync(first, cancellation);
                bar.Report(Done);
            }

            _batch.Add(step);
            _size += step.Size;
        }

        if (_batch.Count > 0 || first is not null)
        {
            await FlushAsync(first, cancellation);
        }
    }

    private async Task<SqlStatement?> FlushAsync(SqlStatement? first, CancellationToken cancellation)
    {
        // In a transaction, the pragma would also affect all later statements.
        SqlStatement?[] wanted = [run.Terminal.Transaction is null ? DeferForeignKeys : null, first];
        SqlStatement[] before = [.. wanted.OfType<SqlStatement>()];
        var request = new SqlRequest([.. before, .. _batch.Select(static step => step.Statement)])
        {
            AllOrNothing = true,
            AnswerBytesMax = 1 << 20,
        };
        SqlAnswer answer;
        try
        {
            (answer, Index) = run.Terminal.Transaction is { } transaction
                ? (await transaction(request.Statements, cancellation), 0)
                : await connection.CallAsync(
                    CallKind.Write,
                    (client, cancel) => WriteAsync(client, request, cancel),
                    cancellation
                );
        }
        catch (FailureException failed)
        {
            throw new FailureException(WithProgress(failed.Failure));
        }

        if (answer.FirstFailure is { } failure)
        {
            int at = failure.Item - before.Length;
            bool isOfParent = failure.Message.Contains("FOREIGN KEY", StringComparison.Ordinal);
            string where = at >= 0 && at < _batch.Count && !isOfParent ? $"line {Words.Number(_batch[at].Line)}: " : "";
            throw new FailureException(
                WithProgress(
                    new Failure(FailureCode.Sql, $"{where}{failure.Message}")
                    {
                        // Foreign keys are checked after the last step, which may not be the one that violates them.
                        Facts = isOfParent
                            ?
                            [
                                $"one of lines {Words.Number(_batch[0].Line)} to {Words.Number(_batch[^1].Line)} refers to a row that isn't there",
                            ]
                            : [],
                    }
                )
            );
        }

        Done += _batch.Count;
        Requests++;
        _batch.Clear();
        _size = 0;
        return null;
    }

    private async Task<(SqlAnswer Answer, ulong Index)> WriteAsync(
        GraftClient client,
        SqlRequest request,
        CancellationToken cancellation
    )
    {
        (SqlAnswer answer, ulong index) = await WriteAsync(client, SqlWire.Encode(request), default, cancellation);
        if (!LongRequests.ExceededStepBudget(answer))
        {
            return (answer, index);
        }

        byte[] larger = SqlWire.Encode(request with { StepBudget = SqlRequest.StepBudgetMax });
        return await WriteAsync(client, larger, run.LongTimeout, cancellation);
    }

    // If a write times out, query its outcome, and resend it only if it never took effect.
    private async Task<(SqlAnswer Answer, ulong Index)> WriteAsync(
        GraftClient client,
        ReadOnlyMemory<byte> command,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        while (true)
        {
            try
            {
                WriteResult result = await client.SendAsync(command, timeout, cancellation);
                return (SqlWire.DecodeAnswer(result.Answer), result.Index.Value);
            }
            catch (UnknownOutcomeException unknown) when (unknown.Write.Session != 0 && !unknown.IsAnswerLost)
            {
                run.Inform("a request wasn't confirmed in time; asking what became of it ...");
                try
                {
                    WriteResult result = await client.ResolveAsync(unknown.Write, default, cancellation);
                    return (SqlWire.DecodeAnswer(result.Answer), result.Index.Value);
                }
                catch (RejectedException fenced) when (fenced.Reason == RejectReason.Fenced)
                {
                    // The write is fenced and can never take effect, so it is safe to resend.
                }
            }
        }
    }

    private Failure WithProgress(Failure failure)
    {
        if (run.Terminal.Transaction is not null)
        {
            return failure with
            {
                Facts =
                [
                    .. failure.Facts,
                    $"the transaction has {Words.Count(Done, noun)} of the file; ROLLBACK takes them back",
                ],
                Outcome = Outcome.NotApplied,
            };
        }

        bool isUnknown = failure.Outcome == Outcome.Unknown;
        string open = isUnknown
            ? $"whether the {Words.Count(_batch.Count, noun)} behind them are in isn't known: look before you go on"
            : "nothing behind them is";
        return failure with
        {
            Facts =
            [
                .. failure.Facts,
                Done == 0 ? $"no {noun} is in{(isUnknown ? $" for certain; {open}" : "")}"
                : Done == 1 ? $"the first {noun} is in; {open}"
                : $"the first {Words.Count(Done, noun)} are in; {open}",
            ],
            Outcome =
                isUnknown ? Outcome.Unknown
                : Done == 0 ? Outcome.NotApplied
                : Outcome.None,
            Hints =
                Done == 0 || isUnknown
                    ? failure.Hints
                    : [string.Create(CultureInfo.InvariantCulture, $"{again} --skip {Done}")],
        };
    }
}
