using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <content>Loads SQL scripts.</content>
internal sealed partial class DataApi
{
    // The first statement of an export of Cloudflare D1, which may fill a table before it creates the referenced one.
    private static ReadOnlySpan<byte> D1Head => "PRAGMA defer_foreign_keys=TRUE;"u8;

    /// <summary>Executes a SQL script atomically.</summary>
    internal async Task LoadTextAsync(RequestContext exchange)
    {
        ReadOnlyMemory<byte> body = await exchange.ReadBodyAsync();
        ThrowIfNotText(body.Span[..Math.Min(body.Length, FileTypeSniffer.HeaderBytes)]);
        string text = SqlEncoding.Read(body, exchange.Request.ContentType);
        if (text.Length == 0)
        {
            throw new RequestRefusedException("no statements");
        }

        long budget = LoadBudgetOf(exchange);
        if (!database.SwitchesForeignKeys && text.StartsWith(DumpHead, StringComparison.Ordinal))
        {
            text = LoadHead + text[DumpHead.Length..];
        }

        var counters = new DumpCounters();
        var request = new SqlRequest([new SqlStatement(counters.RewriteScript(text))])
        {
            AllOrNothing = true,
            StepBudget = Math.Min(budget, SqlRequest.StepBudgetMax),
            TimeLimit = WriteAllowance.TimeOf(budget),
            Sender = exchange.Caller.Sender,
        };
        ThrowIfDamaged(counters);
        await RespondToLoadAsync(
            exchange,
            await database.ExecuteAsync(request, WriteOptionsOf(exchange), exchange.Aborted),
            request.Statements,
            body.Span.StartsWith(D1Head),
            counters.Note
        );
        database.Machine?.OnShortLoad();
    }

    /// <summary>Executes a SQL script that is too long for a single command, atomically.</summary>
    /// <param name="exchange">The request.</param>
    /// <param name="file">A temporary file that buffers the script.</param>
    /// <param name="lifetime">The time allowed for replication.</param>
    /// <param name="progress">Receives replication progress.</param>
    /// <returns>A function that sends the response.</returns>
    internal async Task<Func<Task>> LoadTextAsync(
        RequestContext exchange,
        Stream file,
        TimeSpan lifetime,
        LoadProgress progress
    )
    {
        long budget = LoadBudgetOf(exchange);
        WriteOptions options = WriteOptionsOf(exchange);
        ThrowIfTooLong(exchange.Request.ContentLength ?? 0);
        await CopyTextAsync(
            exchange.Request.BodyReader,
            file,
            keepsHead: database.SwitchesForeignKeys,
            exchange.Aborted
        );
        ThrowIfTooLong(file.Length);
        byte[] head = new byte[FileTypeSniffer.HeaderBytes];
        file.Position = 0;
        ThrowIfNotText(
            head.AsSpan(0, await file.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, exchange.Aborted))
        );
        string? contentType = exchange.Request.ContentType;
        await using FileStream? converted = await Task.Run(
            () => SqlEncoding.Convert(file, contentType, cluster.Options.NewUpload, exchange.Aborted),
            exchange.Aborted
        );
        Stream text = converted ?? file;
        if (text.Length == 0)
        {
            throw new RequestRefusedException("no statements");
        }

        var counters = new DumpCounters();
        await using FileStream? rewritten = await CopyScriptAsync(counters, text, Stream.Null, exchange.Aborted)
            ? File.Create(cluster.Options.NewUpload(), 1 << 16, FileOptions.DeleteOnClose)
            : null;
        ThrowIfDamaged(counters);
        if (rewritten is not null)
        {
            await CopyScriptAsync(new DumpCounters(), text, rewritten, exchange.Aborted);
            text = rewritten;
        }

        text.Position = 0;
        progress.Arrived(text.Length);
        SqlWritten written = await database.RunAsync(
            exchange.Caller.Sender,
            text,
            budget,
            lifetime,
            options,
            progress,
            exchange.Aborted
        );
        return () => RespondToLoadAsync(exchange, written, Loaded, head.AsSpan().StartsWith(D1Head), counters.Note);

        static void ThrowIfTooLong(long bytes)
        {
            if (bytes > TextBytesMax)
            {
                throw new RequestRefusedException(
                    StatusCodes.Status413PayloadTooLarge,
                    $"the SQL script is {bytes} bytes, but the limit is {TextBytesMax}. Load it as a database file, "
                        + "which can be larger: create one with sqlite3 new.db < dump.sql, or use graft restore, "
                        + "which converts and loads the script"
                );
            }
        }
    }

    private static void ThrowIfDamaged(DumpCounters counters)
    {
        if (counters.Damage is { } damage)
        {
            throw new RequestRefusedException(damage);
        }
    }

    // Returns whether the copy differs from the script.
    private static async Task<bool> CopyScriptAsync(
        DumpCounters counters,
        Stream script,
        Stream copy,
        CancellationToken cancellation
    )
    {
        script.Position = 0;
        using var text = new StreamReader(script, bufferSize: 1 << 16, leaveOpen: true);
        return await Task.Run(() => counters.RewriteScript(text, copy, cancellation), cancellation);
    }

    private static void ThrowIfNotText(ReadOnlySpan<byte> head)
    {
        if (FileTypeSniffer.Describe(head) is { } description)
        {
            throw new RequestRefusedException($"can't load the file: it is {description}");
        }
    }

    private static async Task CopyTextAsync(
        PipeReader body,
        Stream file,
        bool keepsHead,
        CancellationToken cancellation
    )
    {
        byte[] head = Encoding.UTF8.GetBytes(DumpHead);
        System.IO.Pipelines.ReadResult start = await body.ReadAtLeastAsync(
            Encoding.UTF8.Preamble.Length + head.Length,
            cancellation
        );
        ReadOnlySequence<byte> text = StartsWith(start.Buffer, Encoding.UTF8.Preamble)
            ? start.Buffer.Slice(Encoding.UTF8.Preamble.Length)
            : start.Buffer;
        bool isDump = !keepsHead && StartsWith(text, head);
        body.AdvanceTo(isDump ? text.GetPosition(head.Length) : text.Start);
        if (isDump)
        {
            await file.WriteAsync(Encoding.UTF8.GetBytes(LoadHead), cancellation);
        }

        await body.CopyToAsync(file, cancellation);

        static bool StartsWith(ReadOnlySequence<byte> text, ReadOnlySpan<byte> start) =>
            text.Length >= start.Length && text.Slice(0, start.Length).ToArray().AsSpan().SequenceEqual(start);
    }

    // A script with an error loads nothing, so return an error status. Shell scripts check the status (curl -f) and
    // would otherwise continue with an empty database.
    private async Task RespondToLoadAsync(
        RequestContext exchange,
        SqlWritten written,
        IReadOnlyList<SqlStatement> statements,
        bool isOfD1,
        string? note
    )
    {
        if (note is not null)
        {
            exchange.SetHeader("X-Graft-Note", note);
        }

        exchange.Response.StatusCode = written.Answer.FirstFailure is null
            ? StatusCodes.Status200OK
            : StatusCodes.Status400BadRequest;
        SqlWritten reported = exchange.WantsLines
            ? written
            : written with
            {
                Answer = WithRowsAffected(written.Answer),
            };
        await RespondToWriteAsync(
            exchange,
            reported with
            {
                Answer = WithRestoreHint(reported.Answer, isOfD1, DatabaseNames.FlagOf(cluster.DatabaseName)),
                Warning = await SchemaWarnings.FindAsync(database, exchange, written),
            },
            statements,
            isAllOrNothing: true
        );
    }

    // A load of SQL is an ordinary write, which must not leave orphaned rows. A database file may contain them.
    private static SqlAnswer WithRestoreHint(SqlAnswer answer, bool isOfD1, string flag)
    {
        string? hint = answer.FirstFailure?.Code switch
        {
            ResultCode.ConstraintForeignKey => "To keep orphaned rows, replace the whole database with the dump",
            ResultCode.Error when isOfD1 =>
                $"For an export of Cloudflare D1, use graft import FILE{flag}, or replace the whole database",
            _ => null,
        };
        return hint is null
            ? answer
            : answer with
            {
                Results = [.. answer.Results.Select(each => each is SqlFailure failure ? Hinted(failure) : each)],
                Refusal = answer.Refusal is { } refusal ? Hinted(refusal) : null,
            };

        SqlFailure Hinted(SqlFailure failure) =>
            failure with
            {
                Message = $"{failure.Message.TrimEnd('.')}. {hint}: graft restore FILE{flag}",
            };
    }

    // A dump ends in COMMIT, which changes no rows. As in rqlite's HTTP API, the result of that COMMIT reports the row
    // count and the rowid of the last statement that changed rows.
    private static SqlAnswer WithRowsAffected(SqlAnswer answer)
    {
        IReadOnlyList<SqlResult> results = answer.Results;
        return
            results is [.., SqlChange { RowsAffected: 0, LastRowId: not 0 } last]
            && results.OfType<SqlChange>().LastOrDefault(static change => change.RowsAffected > 0) is { } changing
            ? answer with
            {
                Results = [.. results.SkipLast(1), last with { RowsAffected = changing.RowsAffected }],
            }
            : answer;
    }

    private static long LoadBudgetOf(RequestContext exchange) =>
        WriteAllowance.Encode(BudgetOf(exchange, LoadSteps), exchange.Parameters.TimeLimit());
}
