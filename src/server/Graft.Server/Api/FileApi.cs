using System.Buffers;
using System.Globalization;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text.Json.Nodes;
using Graft.Sqlite;
using Graft.Storage;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Graft.Server;

/// <summary>Backs up and loads whole databases: <c>/db/backup</c>, <c>/db/load</c> and <c>/boot</c>.</summary>
/// <param name="database">The server's own database.</param>
/// <param name="cluster">The cluster.</param>
/// <param name="data">Executes uploaded SQL scripts.</param>
/// <param name="vitals">Notified of backups.</param>
/// <param name="application">The data of the <c>graft run</c> application, or null if there is none.</param>
internal sealed class FileApi(
    ISqlDatabase database,
    ClusterView cluster,
    DataApi data,
    NodeHealthCollector vitals,
    IApplicationData? application
)
{
    // Total time allowed for all chunks of an upload to reach the log.
    private static readonly TimeSpan LoadLifetime = TimeSpan.FromHours(6);

    // A large database gets more time. At this rate, the largest one stays within the log's limit of a week.
    private const long LoadBytesPerSecondMin = 2 << 20;

    private static readonly TimeSpan SettleTimeout = TimeSpan.FromSeconds(1);

    // Longer scripts are replicated in chunks. This size always fits in one entry.
    private const long ShortTextBytes = 512 * 1024;

    private readonly LoadProgress _progress = new();

    // Enough bytes to identify most file types. Kept small because a client may send a short script and then wait for
    // the response.
    private const int HeadBytes = 16;

    /// <summary>Counts a download as the last backup, now that the client has stored and verified the file.</summary>
    internal async Task ConfirmBackupAsync(RequestContext exchange)
    {
        bool isCounted = vitals.ConfirmBackup(cluster.Group.Id, exchange.Parameters.Find("confirm") ?? "");
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, new JsonObject { ["counted"] = isCounted }));
    }

    /// <summary>
    /// Sends a backup of this node's database after a linearizable read barrier. With <c>noleader</c>, skips the
    /// barrier and sends the local state, which may be stale.
    /// </summary>
    internal async Task BackupAsync(RequestContext exchange)
    {
        QueryParameters parameters = exchange.Parameters;
        bool isLocal = parameters.Has("noleader");
        bool isText = parameters.Find("fmt") == "sql";
        if (isText && parameters.Has("vacuum"))
        {
            throw new RequestRefusedException(StatusCodes.Status500InternalServerError, "invalid backup format");
        }

        IApplicationData? source = FindSource(exchange);
        if (source is not null && parameters.Has("vacuum"))
        {
            throw new RequestRefusedException(
                "a backup under graft run is an exact copy of the application's database; omit the vacuum parameter"
            );
        }

        if (!isLocal)
        {
            if (await cluster.TryRedirectAsync(exchange))
            {
                return;
            }

            await cluster.Group.WaitAsync(ReadConsistency.Linearizable, exchange.Timeout, exchange.Aborted);
        }
        else
        {
            await SettleAsync(exchange);
        }

        bool isUnfinished = CheckRestore(exchange);

        // The copy is made later, so it contains at least these writes. An application's databases have their own log.
        if (source is null)
        {
            cluster.SetIndex(exchange, cluster.Group.Applied);
            if (database.Machine?.EnabledExtensions is { ReplacesCollation: not false and var replaces })
            {
                // Without the extension, a full check of the copy would report its indexes as corrupt.
                exchange.SetHeader("X-Graft-Replaced-Collation", replaces is null ? "unknown" : "true");
            }
        }
        else
        {
            exchange.SetHeader("X-Graft-Application", source.HasSeveralParts ? "partial" : "true");
        }

        cluster.SetServedBy(exchange);
        exchange.Response.ContentType = isText ? "application/sql" : "application/octet-stream";
        string ending = $"{(isText ? "sql" : "db")}{(parameters.Has("compress") ? ".gz" : "")}";
        exchange.Response.Headers.ContentDisposition = string.Create(
            CultureInfo.InvariantCulture,
            $"attachment; filename=\"graft-{TimeProvider.System.GetUtcNow():yyyy-MM-dd-HHmm}.{ending}\""
        );
        bool isComplete = !isText && !isUnfinished && application is null;
        if (parameters.Has("compress"))
        {
            // Disposal writes a complete gzip file even if there is no data, which would prevent an error response.
            var packed = new GZipStream(exchange.Response.Body, CompressionLevel.Fastest, leaveOpen: true);
            await WriteAsync(packed);
            await packed.DisposeAsync();
        }
        else
        {
            await WriteAsync(exchange.Response.Body);
        }

        if (isComplete)
        {
            vitals.RecordDownload(cluster.Group.Id, parameters.Find("confirm"));
        }

        async ValueTask WriteAsync(Stream target)
        {
            if (isText)
            {
                await DumpAsync(exchange, target);
            }
            else if (source is not null)
            {
                string? name = parameters.Find("database");
                isComplete = await source.CopyAsync(name, isLocal, target, isBackup: true, exchange.Aborted);
            }
            else
            {
                await database.BackupAsync(target, parameters.Has("vacuum"), exchange.Aborted);
            }
        }
    }

    /// <summary>Sends the database as SQL after a linearizable read barrier: libSQL's <c>GET /dump</c>.</summary>
    /// <remarks>
    /// If the dump fails after its first bytes, the exception reaches the web server, which drops the connection
    /// without ending the response. The partial script also lacks its <c>COMMIT</c>.
    /// </remarks>
    internal async Task DumpAsync(RequestContext exchange)
    {
        if (FindSource(exchange) is { } source)
        {
            cluster.SetServedBy(exchange);
            exchange.Response.ContentType = "application/sql";
            await ApplicationDump.WriteAsync(source, cluster.Options, exchange, [], exchange.Response.Body);
            return;
        }

        if (exchange.Parameters.Has("noleader"))
        {
            await SettleAsync(exchange);
        }
        else
        {
            await cluster.Group.WaitAsync(ReadConsistency.Linearizable, exchange.Timeout, exchange.Aborted);
        }

        CheckRestore(exchange);
        cluster.SetIndex(exchange, cluster.Group.Applied);
        cluster.SetServedBy(exchange);
        exchange.Response.ContentType = "application/sql";
        await database.DumpAsync(exchange.Response.Body, [], exchange.Aborted);
    }

    // Returns whether the database's restore is unfinished. A copy doesn't record that, so it could later be restored
    // as if it were complete. A finished restore stays finished, so the result also holds for a later copy.
    private bool CheckRestore(RequestContext exchange)
    {
        bool acceptsPartial = exchange.Parameters.Has("partial");
        if (database.Machine?.State is not { IsRestoring: true, Name: var name })
        {
            return false;
        }

        if (!acceptsPartial)
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                $"the restore of database '{name}' is unfinished, so a copy may lack data; finish the restore, or "
                    + "accept the current data with graft backup --partial or the HTTP parameter 'partial'"
            );
        }

        exchange.SetHeader("X-Graft-Restoring", "true");
        return true;
    }

    // Returns null for the server's own database.
    private IApplicationData? FindSource(RequestContext exchange) =>
        exchange.Parameters.Find("database") == OwnDatabase.Name ? null : application;

    private async Task DumpAsync(RequestContext exchange, Stream target)
    {
        try
        {
            string[] tables = (exchange.Parameters.Find("tables") ?? "").Split(
                ',',
                StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
            );
            if (FindSource(exchange) is not { } source)
            {
                await database.DumpAsync(target, tables, exchange.Aborted);
            }
            else
            {
                await ApplicationDump.WriteAsync(source, cluster.Options, exchange, tables, target);
            }
        }
        catch (KeyNotFoundException unknown)
        {
            throw new RequestRefusedException(unknown.Message);
        }
    }

    // A write that was just acknowledged may not be committed to the database yet, so wait briefly. Ignore failure: a
    // halted state machine never catches up, and that is when a backup is needed most.
    private async Task SettleAsync(RequestContext exchange)
    {
        try
        {
            await cluster.Group.WaitAsync(ReadConsistency.Local, SettleTimeout, exchange.Aborted);
        }
        catch (GraftException) { }
    }

    /// <summary>Replaces the database with an uploaded file, or executes an uploaded SQL script.</summary>
    internal async Task LoadAsync(RequestContext exchange)
    {
        if (await cluster.TryRedirectAsync(exchange))
        {
            return;
        }

        (byte[] head, bool isPacked) = await BeginAsync(exchange);
        if (FileTypeSniffer.IsDatabase(head))
        {
            await RunLoadAsync(file => ReplaceAsync(exchange, file));
        }
        else if (!isPacked && exchange.Request.ContentLength <= ShortTextBytes)
        {
            await data.LoadTextAsync(exchange);
        }
        else
        {
            await RunLoadAsync(file => data.LoadTextAsync(exchange, file, LoadLifetime, _progress));
        }
    }

    /// <summary>Reports the progress of the load running on this node, if any.</summary>
    internal Task ProgressAsync(RequestContext exchange) =>
        exchange.RespondJsonAsync(json =>
            JsonTree.Write(
                json,
                new JsonObject
                {
                    ["under_way"] = _progress.IsUnderWay,
                    ["size"] = _progress.Size,
                    ["replicated"] = _progress.Replicated,
                }
            )
        );

    /// <summary>Like a load, but only for a single-node cluster and only from a database file.</summary>
    internal async Task BootAsync(RequestContext exchange)
    {
        if (cluster.Group.Members.Members.Length > 1)
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                "/boot requires a single-node cluster; use /db/load instead"
            );
        }

        (byte[] head, _) = await BeginAsync(exchange);
        if (!FileTypeSniffer.IsDatabase(head))
        {
            throw new RequestRefusedException("invalid SQLite data");
        }

        await RunLoadAsync(file => ReplaceAsync(exchange, file));
    }

    // Returns the first bytes of the upload without consuming them. From here on a compressed body is read
    // decompressed.
    private async Task<(byte[] Head, bool IsPacked)> BeginAsync(RequestContext exchange)
    {
        exchange.AuditAction = "restore from an upload";
        if (application is not null)
        {
            throw new RequestRefusedException(
                "can't load a database while graft run manages it. Use graft restore FILE, "
                    + "or run the SQL with graft exec: graft exec -- sqlite3 DATABASE '.read FILE'"
            );
        }

        // Uploads have a separate size limit and aren't held in memory.
        if (exchange.Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = cluster.Options.LoadBytesMax;
        }

        byte[] head = await PeekAsync(exchange);
        bool isPacked = FileTypeSniffer.IsGzip(head);
        if (isPacked)
        {
            // Kestrel disposes the new body after it has closed the original one. Closing that again would throw, and
            // on .NET 10.0.0 the exception ends the process.
            exchange.Request.Body = FileTypeSniffer.Open(
                exchange.Request.BodyReader.AsStream(leaveOpen: true),
                cluster.Options.LoadBytesMax
            );
            head = await PeekAsync(exchange);
        }

        return FileTypeSniffer.Describe(head) is { } description
            ? throw new RequestRefusedException($"can't load the file: it is {description}")
            : (head, isPacked);
    }

    private static async Task<byte[]> PeekAsync(RequestContext exchange)
    {
        PipeReader body = exchange.Request.BodyReader;
        try
        {
            ReadResult read = await body.ReadAtLeastAsync(HeadBytes, exchange.Aborted);
            byte[] head = read.Buffer.Slice(0, Math.Min(HeadBytes, read.Buffer.Length)).ToArray();
            body.AdvanceTo(read.Buffer.Start);
            return head;
        }
        catch (InvalidDataException exception)
        {
            throw new RequestRefusedException(exception.Message);
        }
    }

    // The upload is replicated in chunks, but the hash of the whole file must be known first. So buffer the upload on
    // this node's disk. The load returns a function that sends its response.
    private async Task RunLoadAsync(Func<FileStream, Task<Func<Task>>> load)
    {
        // Allow one load at a time. A second load would abort the first one in the log, and until then the concurrent
        // uploads could fill the disk.
        if (!_progress.TryBegin())
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                "another load is already in progress; retry after it has finished"
            );
        }

        Func<Task> respond;
        try
        {
            await using var file = new UploadFile(cluster.Options.NewUpload(), database.Machine?.Space);
            respond = await load(file);
        }
        catch (InvalidDataException exception)
        {
            throw new RequestRefusedException(exception.Message);
        }
        catch (IOException full) when (DiskException.ErrorOf(full) == DiskError.NoSpace)
        {
            throw new RejectedException(
                RejectReason.DiskFull,
                $"Not enough disk space on {cluster.Node.Name ?? cluster.Node.Id.ToString()} "
                    + $"to buffer the upload for replication. "
                    + "Nothing was loaded. Free disk space, or send the upload to another node."
            );
        }
        finally
        {
            _progress.End();
        }

        // The client may start its next load as soon as it has the response.
        await respond();
    }

    private async Task<Func<Task>> ReplaceAsync(RequestContext exchange, FileStream file)
    {
        WriteOptions options = IdempotencyKey.OptionsOf(exchange, cluster.Group);
        await exchange.Request.BodyReader.CopyToAsync(file, exchange.Aborted);
        file.Position = 0;
        _progress.Arrived(file.Length);
        SqlWritten written = await database.LoadAsync(
            exchange.Caller.Sender,
            file,
            LoadLifetime + TimeSpan.FromSeconds(Math.Min(file.Length, Upload.SizeMax) / LoadBytesPerSecondMin),
            options,
            _progress,
            exchange.Aborted
        );
        vitals.RecordLoad();
        return () => RespondToReplaceAsync(exchange, written);
    }

    private async Task RespondToReplaceAsync(RequestContext exchange, SqlWritten written)
    {
        KeyClaims.ThrowIfClaimed(exchange, written.Answer);
        cluster.SetServedBy(exchange);
        if (written.Index != default)
        {
            // A load that was rejected before reaching the log has no index.
            cluster.SetIndex(exchange, written.Index);
        }

        exchange.Response.StatusCode = written.Answer.Refusal is null
            ? StatusCodes.Status200OK
            : StatusCodes.Status400BadRequest;
        var form = new AnswerForm { IsPretty = exchange.Parameters.Has("pretty") };
        await HttpText.WriteJsonAsync(exchange.Http, output =>
            new AnswerWriter(output, form).WriteError(
                written.Answer.Refusal?.Message,
                new ResponseMetadata(
                    exchange.Elapsed,
                    Warning: SettingRows.WarningIn(written.Answer) is { } lost
                        ? $"{lost}\n{written.Warning}".TrimEnd()
                        : written.Warning
                )
            )
        );
    }
}
