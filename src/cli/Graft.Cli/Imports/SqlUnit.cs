using System.Text;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A SQL file that is applied as one atomic write. <see cref="SqlPlan"/> decides which files are.</summary>
/// <param name="Steps">The statements, or null if the file is too large for a request and is uploaded.</param>
internal sealed record SqlUnit(IReadOnlyList<ImportStep>? Steps)
{
    /// <summary>The size above which a file is uploaded. Leaves space within a node's default request limit.</summary>
    internal const int RequestBytesMax = 900 << 10;

    private const string Description = "the file";
    private const string KeysOff = "PRAGMA foreign_keys=OFF;";

    /// <summary>Whether the file runs with foreign keys off although the file itself doesn't turn them off.</summary>
    internal bool SkipsForeignKeys { get; init; }

    /// <inheritdoc cref="ClientBackend.NeedsConnection"/>
    internal bool NeedsConnection { get; init; }

    internal bool HasTemporary { get; init; }

    /// <summary>
    /// Whether a file was rejected only as a single request: for its size or cost, or because SQL rules 1 lack
    /// uploaded scripts and <c>PRAGMA foreign_keys</c>. After an error in a statement, batches would fail too, but keep
    /// the statements before the error.
    /// </summary>
    internal static bool MayFitInBatches(Failure failure)
    {
        bool isFromDatabase =
            failure.Code == FailureCode.Sql || failure.Message == DatabaseUpload.Refused(Description, "").Message;
        return failure.Outcome == Outcome.NotApplied
            && (
                isFromDatabase
                    ? failure
                        .Facts.Append(failure.Message)
                        .Select(SqlErrors.WithoutStatement)
                        .Any(static text =>
                            IsTooExpensive(text)
                            || text.Contains("foreign_keys", StringComparison.OrdinalIgnoreCase)
                            || text.Contains(StableText.UnknownFormat, StringComparison.Ordinal)
                        )
                    : failure.Code is FailureCode.Refused or FailureCode.Incompatible or FailureCode.Error
            );
    }

    /// <summary>Whether an error reports the step limit or the time limit. An upload's error has no code.</summary>
    internal static bool IsTooExpensive(string text) =>
        text.Contains("the request is too expensive", StringComparison.Ordinal)
        || text.Contains(ClusterSetting.WriteTimeLimit.Key, StringComparison.Ordinal);

    /// <returns>The log index of the write.</returns>
    /// <exception cref="FailureException">The write was rejected, or the outcome is unknown.</exception>
    internal async Task<ulong> SendAsync(
        Invocation run,
        Connection connection,
        TextSource source,
        CancellationToken cancellation
    )
    {
        ImportStep[] prefix = SkipsForeignKeys ? [new ImportStep(1, new SqlStatement(KeysOff), KeysOff.Length)] : [];
        if (NeedsConnection)
        {
            ImportStep[] all = [.. prefix, .. SqlFile.ReadAll(source, new DumpCounters())];
            (SqlAnswer answer, ulong index) = await ClientBackend.RunScriptAsync(
                run,
                connection,
                all.Select(static step => step.Statement),
                cancellation
            );
            ThrowIfFailed(answer, all);
            return index;
        }

        if (Steps is null)
        {
            using var scratch = new ScratchDirectory();
            string path = scratch.PathOf("import.sql");
            using (StreamReader text = source.OpenSql())
            await using (FileStream copy = File.Create(path))
            {
                await copy.WriteAsync(Encoding.UTF8.GetBytes(SkipsForeignKeys ? KeysOff : ""), cancellation);

                // This also converts the text to UTF-8.
                DumpCounters.Copy(text, copy, cancellation);
            }

            return await DatabaseUpload.SendAsync(run, connection, path, Description, cancellation);
        }

        ImportStep[] steps = [.. prefix, .. Steps];
        var request = new SqlRequest([.. steps.Select(static step => step.Statement)])
        {
            AllOrNothing = true,
            AnswerBytesMax = 1 << 20,
            Connection = HasTemporary ? new ConnectionState { Future = ConnectionFuture.Ends } : null,
        };
        WriteResult written = await connection.CallAsync(
            CallKind.Write,
            async (client, cancel) => await client.SendAsync(request, run.LongTimeout, run.LongTimeout, cancel),
            cancellation
        );
        ThrowIfFailed(SqlWire.DecodeAnswer(written.Answer), steps);
        return written.Index.Value;
    }

    private static void ThrowIfFailed(SqlAnswer answer, ImportStep[] steps)
    {
        if (answer.FirstFailure is { } failure)
        {
            bool hasLine = failure.Item >= 0 && failure.Item < steps.Length;
            string where = hasLine ? $"line {Words.Number(steps[failure.Item].Line)}: " : "";
            throw new FailureException(
                new Failure(FailureCode.Sql, where + failure.Message) { Outcome = Outcome.NotApplied }
            );
        }
    }
}
