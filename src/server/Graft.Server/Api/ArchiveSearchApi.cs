using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Searches the archive and previews an undo: <c>/api/v1/archive/search</c> and <c>/api/v1/archive/undo-plan</c>.
/// </summary>
/// <remarks>
/// Both can read much of the archive, so a node runs one such request at a time, until the client disconnects or the
/// timeout expires.
/// </remarks>
internal sealed class ArchiveSearchApi(ClusterView cluster, ISqlDatabase database, SemaphoreSlim turn)
{
    private const int MatchesMax = 100;
    private const int SearchLengthMax = 1000;

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Formats a write for a response.</summary>
    internal static JsonObject Describe(MatchedWrite write) =>
        new()
        {
            ["entry"] = write.Index,
            ["time"] = write.Time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture),
            ["user"] = write.User,
            ["statement"] = write.Text,
        };

    internal async Task SearchAsync(RequestContext exchange)
    {
        JsonElement? body = JsonTree.ReadObject(await exchange.ReadBodyAsync());
        DateTimeOffset since = DateTimeOffset.MinValue;
        if (
            Member(body, "text") is not { ValueKind: JsonValueKind.String } member
            || member.GetString() is not { Length: <= SearchLengthMax } text
            || (
                Member(body, "since") is { ValueKind: not JsonValueKind.Null } time
                && !(time.ValueKind == JsonValueKind.String && time.TryGetDateTimeOffset(out since))
            )
        )
        {
            throw new RequestRefusedException(
                $"the body must be a JSON object with \"text\", of at most {SearchLengthMax} characters, "
                    + "and optionally "
                    + "\"since\", a time such as 2026-05-03T14:02:00Z"
            );
        }

        var search = new WriteSearch(text, since)
        {
            MatchesMax = MatchesMax,
            TextLengthMax = UndoPreview.TextLengthMax,
        };
        await RespondAsync(exchange, async (source, cancellation) =>
        {
            WriteSearchResult found = await search.RunAsync(source, TimeProvider.System, cancellation);
            return new JsonObject
            {
                ["writes"] = new JsonArray([.. found.Writes.Reverse().Select(Describe)]),
                ["count"] = found.Count,
                ["complete"] = found.IsComplete,
                ["warnings"] = UndoPreview.ListOf(found.Warnings),
            };
        });
    }

    internal async Task PlanUndoAsync(RequestContext exchange)
    {
        if (
            Member(JsonTree.ReadObject(await exchange.ReadBodyAsync()), "entry")
                is not { ValueKind: JsonValueKind.Number } member
            || !member.TryGetInt64(out long entry)
            || entry < 1
        )
        {
            throw new RequestRefusedException("the body must be a JSON object with \"entry\", a positive log index");
        }

        var preview = new UndoPreview(cluster, database, new LogIndex((ulong)entry));
        await RespondAsync(exchange, preview.RunAsync);
    }

    private static JsonElement? Member(JsonElement? body, string name) =>
        body is { } members && members.TryGetProperty(name, out JsonElement member) ? member : null;

    private static int? StatusOf(Exception failure) =>
        failure switch
        {
            ArchiveException => StatusCodes.Status502BadGateway,
            RestorePointUnavailableException
            or LibraryMismatchException
            or ApplyHaltedException
            or DatabaseFileException
            or InvalidDataException => StatusCodes.Status422UnprocessableEntity,
            IOException or UnauthorizedAccessException => StatusCodes.Status500InternalServerError,
            _ => null,
        };

    private async Task RespondAsync(
        RequestContext exchange,
        Func<GroupSource, CancellationToken, Task<JsonObject>> work
    )
    {
        ArchiveSettings settings = cluster.Options.ArchiveSettings;
        if (settings.Url is null || ArchiveUrl.Parse(settings.Url, out _) is not { } url)
        {
            throw new RequestRefusedException("this node has no archive; start the nodes with --archive");
        }

        if (cluster.HasApplication)
        {
            throw new RequestRefusedException(
                "the archive of a graft run application contains pages and files, but no SQL, so it can't be searched; "
                    + "use graft restore ARCHIVE --at TIME"
            );
        }

        if (!await turn.WaitAsync(TimeSpan.Zero, exchange.Aborted))
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                "this node is already searching the archive or planning an undo; retry when that request has finished"
            );
        }

        JsonObject response;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(exchange.Aborted);
        try
        {
            TimeSpan timeout = exchange.Parameters.Duration("timeout");
            deadline.CancelAfter(timeout > TimeSpan.Zero ? timeout : DefaultTimeout);

            // Unlike the archiver, reject unencrypted objects if there is a key, as the commands do.
            ArchiveKeys keys = settings.KeyFile is { } file ? new(ArchiveKey.ReadFile(file)) : ArchiveKeys.None;
            using var store = new RetryingStore(ArchiveStores.Open(url, TimeProvider.System), TimeProvider.System);
            response = await work(new GroupSource(store, keys, cluster.Node.Cluster, cluster.Group.Id), deadline.Token);
        }
        catch (Exception) when (deadline.IsCancellationRequested)
        {
            // Cancellation surfaces as several exception types, including SQLite's interrupt error.
            exchange.Aborted.ThrowIfCancellationRequested();
            throw new RequestRefusedException(
                StatusCodes.Status504GatewayTimeout,
                "timed out reading the archive; retry with a longer timeout, or use graft archive"
            );
        }
        catch (Exception failure) when (StatusOf(failure) is { } status)
        {
            throw new RequestRefusedException(status, failure.Message);
        }
        finally
        {
            turn.Release();
        }

        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }
}
