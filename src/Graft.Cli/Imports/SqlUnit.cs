using System.Text;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// A SQL file that disables foreign keys, as migrations do before rebuilding a table, or that contains <c>ROLLBACK</c>,
/// a savepoint or a temporary object. Such a file can't be resumed after a failure, so it is applied atomically.
/// </summary>
/// <param name="Steps">The statements. For a large file, only the first ones.</param>
/// <param name="Bytes">The total size of all statements.</param>
/// <param name="RemovesRows">
/// Whether the file may drop, alter, update or delete anything, judging by the first word of each statement, or
/// contains <c>ROLLBACK</c>. With foreign keys enforced, such changes could remove rows from other tables.
/// </param>
internal sealed record SqlUnit(IReadOnlyList<ImportStep> Steps, long Bytes, bool RemovesRows)
{
    // Leaves space for request overhead within a node's default size limit.
    private const int RequestBytesMax = 900 << 10;
    private const string Description = "the file";

    // An export of Cloudflare D1 begins with this statement. It may fill a table before it creates the referenced
    // table, which works only with foreign keys off.
    private const string D1Head = "PRAGMA defer_foreign_keys=TRUE;";
    private const string KeysOff = "PRAGMA foreign_keys=OFF;";

    /// <summary>Whether the file runs with foreign keys off although the file itself doesn't turn them off.</summary>
    internal bool SkipsForeignKeys => Prefix.Length > 0;

    private bool NeedsConnection { get; init; }

    private bool HasTemporary { get; init; }

    /// <summary>SQL to send before the file's own statements.</summary>
    private string Prefix { get; init; } = "";

    /// <summary>
    /// Reads the whole file, before anything is sent, to decide between batches and a single request.
    /// </summary>
    /// <param name="source">The file.</param>
    /// <param name="total">
    /// The number of statements that can be sent in batches (<see cref="SqlFile.ReadSteps"/>).
    /// </param>
    /// <param name="inform">Receives a note about statements that are skipped.</param>
    /// <param name="definitions">Receives the <c>CREATE</c> statements.</param>
    /// <returns>Null if the file can be sent in batches.</returns>
    /// <exception cref="FormatException">
    /// The file is empty or truncated, or contains a NUL byte, at which SQLite would stop reading.
    /// </exception>
    internal static SqlUnit? Find(
        TextSource source,
        out long total,
        Action<string>? inform = null,
        List<byte[]>? definitions = null
    )
    {
        total = 0;
        var steps = new List<ImportStep>();
        long bytes = 0;
        bool isOff = false;
        bool isUnit = false;
        bool removesRows = false;
        bool isOpen = false;
        bool isD1Export = false;
        bool needsConnection = false;
        bool hasTemporary = false;
        var counters = new DumpCounters();
        foreach (ImportStep step in SqlFile.ReadAll(source, counters))
        {
            string sql = step.Statement.Sql;
            var info = StatementInfo.Of(sql);
            string word = info.Keyword;
            isOpen = word == "BEGIN" || (isOpen && info.Kind is not (StatementKind.Commit or StatementKind.Rollback));
            needsConnection |= ClientBackend.NeedsConnection(info);
            hasTemporary |= info.CreatesTemporary;
            if (ScriptNeeds.DefinitionIn(sql) is { } definition)
            {
                definitions?.Add(definition);
            }

            // A dump of a corrupt database ends with ROLLBACK. If such a dump were sent in batches, the earlier batches
            // would already be committed.
            isUnit |= (isOff && word != "PRAGMA") || word == "ROLLBACK";
            isOff |= info.ForeignKeys == false;
            removesRows |= word is "DROP" or "ALTER" or "DELETE" or "UPDATE" or "REPLACE" or "WITH" or "ROLLBACK";
            isD1Export = bytes == 0 ? sql == D1Head : isD1Export && IsPartOfExport(word, sql);
            bytes += step.Size;
            total += SqlFile.IsConnectionScoped(info) ? 0 : 1;

            // A large file is uploaded whole, so the remaining statements don't need to be kept.
            if (bytes <= RequestBytesMax)
            {
                steps.Add(step);
            }
        }

        if (isOpen)
        {
            throw new FormatException("the file begins a transaction that never ends, and may be truncated");
        }

        if (bytes == 0 && !source.HasSql)
        {
            throw new FormatException(RowFile.EmptyFileMessage);
        }

        if (counters.Note is { } note)
        {
            inform?.Invoke(note);
        }

        if (isD1Export && total > 0)
        {
            steps[0] = steps[0] with { Statement = new SqlStatement(KeysOff) };
            return new SqlUnit(steps, bytes, RemovesRows: false) { Prefix = KeysOff };
        }

        return isUnit || hasTemporary || needsConnection
            ? new SqlUnit(steps, bytes, removesRows || needsConnection)
            {
                NeedsConnection = needsConnection,
                HasTemporary = hasTemporary,
            }
            : null;
    }

    // A migration may begin like an export, but relies on foreign key actions when it changes or replaces rows.
    private static bool IsPartOfExport(string word, string sql) =>
        word is "CREATE" or "ANALYZE" || sql.StartsWith("INSERT INTO ", StringComparison.Ordinal);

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
                        .Any(static text =>
                            text.Contains("the request is too expensive", StringComparison.Ordinal)
                            || text.Contains("foreign_keys", StringComparison.OrdinalIgnoreCase)
                            || text.Contains(StableText.UnknownFormat, StringComparison.Ordinal)
                        )
                    : failure.Code is FailureCode.Refused or FailureCode.Incompatible or FailureCode.Error
            );
    }

    /// <returns>The log index of the write.</returns>
    /// <exception cref="FailureException">The write was rejected, or the outcome is unknown.</exception>
    internal async Task<ulong> SendAsync(
        Invocation run,
        Connection connection,
        TextSource source,
        CancellationToken cancellation
    )
    {
        if (NeedsConnection)
        {
            ImportStep[] all = [.. SqlFile.ReadAll(source, new DumpCounters())];
            (SqlAnswer answer, ulong index) = await ClientBackend.RunScriptAsync(
                run,
                connection,
                all.Select(static step => step.Statement),
                cancellation
            );
            ThrowIfFailed(answer, all);
            return index;
        }

        if (Bytes > RequestBytesMax)
        {
            using var scratch = new ScratchDirectory();
            string path = scratch.PathOf("import.sql");
            using (StreamReader text = source.OpenSql())
            await using (FileStream copy = File.Create(path))
            {
                await copy.WriteAsync(Encoding.UTF8.GetBytes(Prefix), cancellation);

                // A node of release 0.3.0 runs the script as it is.
                DumpCounters.Copy(text, copy, cancellation);
            }

            return await DatabaseUpload.SendAsync(run, connection, path, Description, cancellation);
        }

        var request = new SqlRequest([.. Steps.Select(static step => step.Statement)])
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
        ThrowIfFailed(SqlWire.DecodeAnswer(written.Answer), Steps);
        return written.Index.Value;
    }

    private static void ThrowIfFailed(SqlAnswer answer, IReadOnlyList<ImportStep> steps)
    {
        if (answer.FirstFailure is { } failure)
        {
            bool hasLine = failure.Item >= 0 && failure.Item < steps.Count;
            string where = hasLine ? $"line {Words.Number(steps[failure.Item].Line)}: " : "";
            throw new FailureException(
                new Failure(FailureCode.Sql, where + failure.Message) { Outcome = Outcome.NotApplied }
            );
        }
    }
}
