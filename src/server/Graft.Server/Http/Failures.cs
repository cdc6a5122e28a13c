using System.Globalization;
using Graft.Sqlite;
using Graft.Storage;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Maps a failure to an HTTP status, a message, and whether the request may have taken effect.</summary>
/// <remarks>
/// <c>X-Graft-Outcome</c> is <c>rejected</c> (the request has no effect, now or later) or <c>unknown</c> (look up the
/// outcome with the value of <c>X-Graft-Write</c>, if that header is present).
/// </remarks>
internal static class Failures
{
    internal const string OutOfMemory =
        "the request or its response needs more memory than is available. If it contains writes, check whether "
        + $"they were applied. Then send or select less data at a time, {MemoryErrors.Advice}";

    internal const string Outcome = "X-Graft-Outcome";
    internal const string Rejected = "rejected";
    private const string Unknown = "unknown";

    /// <summary>The error code for <see cref="RejectReason.KeyReused"/>, as in gRPC.</summary>
    internal const string KeyReused = "KEY_REUSED";

    /// <summary>The parameter in <c>X-Graft-Write</c> for <see cref="UnknownOutcomeException.IsCommitOnly"/>.</summary>
    internal const string CommitOnly = "commit";

    internal static bool IsKnown(Exception failure) =>
        failure
            is RequestRefusedException
                or GraftException
                or DatabaseException
                or BadHttpRequestException
                or ApplyHaltedException
                or SnapshotException
                or DiskException
                or NotSupportedException
                or OperationCanceledException
        || IsOfChunk(failure);

    /// <summary>Returns whether the group is gone, as after the drop of a named database.</summary>
    internal static bool IsOfMissingGroup(Exception failure) =>
        failure
            is RejectedException { Reason: RejectReason.NoSuchGroup }
                or ReadFailedException { Reason: RejectReason.NoSuchGroup };

    // The web server throws its own exception type for every other malformed body, but treats a chunk size that
    // overflows 32 bits as a broken connection.
    private static bool IsOfChunk(Exception failure) => failure is IOException { InnerException: OverflowException };

    /// <summary>
    /// Returns rqlite's message for a failure, followed by details of unreachable nodes. Uses the exception's own
    /// message if rqlite has none.
    /// </summary>
    internal static string Text(Exception failure) =>
        failure switch
        {
            RejectedException { Reason: RejectReason.NotLeader } => "leader not found",
            RejectedException { Reason: RejectReason.NoLeader or RejectReason.NoQuorum }
            or ReadFailedException { Reason: RejectReason.NoLeader or RejectReason.NoQuorum } =>
                $"leader not found: {failure.Message}",
            BadHttpRequestException { StatusCode: StatusCodes.Status408RequestTimeout } =>
                "timed out reading the request body: the client sent data too slowly or stopped sending",
            _ => failure.Message,
        };

    /// <summary>Closes an HTTP/1.1 connection after the error response to a request under <c>/db</c>.</summary>
    /// <remarks>
    /// pyrqlite doesn't read the body of an error response. If the connection stayed open, pyrqlite would consider the
    /// response to its next write broken, and send that write again. It has no interactive transactions, in
    /// which a conflict is routine and must not cost a new connection.
    /// </remarks>
    internal static void EndConnection(HttpContext context)
    {
        bool isOfData = context.Request.Path.StartsWithSegments("/db", StringComparison.Ordinal);
        if (isOfData && HttpProtocol.IsHttp11(context.Request.Protocol) && !context.Request.Query.ContainsKey("tx"))
        {
            context.Response.Headers.Connection = "close";
        }
    }

    /// <summary>
    /// Rejects a request that wasn't processed at all, so a write can safely be sent to another node.
    /// </summary>
    internal static Task RejectAsync(HttpContext context, string message)
    {
        if (EventSourceRetry.AppliesTo(context.Request))
        {
            return EventSourceRetry.RespondAsync(context, message);
        }

        EndConnection(context);
        context.Response.Headers[Outcome] = Rejected;
        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        return HttpText.WriteAsync(context, message);
    }

    /// <summary>Returns whether an error can still replace the response.</summary>
    internal static bool CanRespond(HttpContext context) =>
        !context.Response.HasStarted && context.Response.BodyWriter.UnflushedBytes == 0;

    /// <summary>Returns the error for a lack of memory in a request that can't have changed anything.</summary>
    internal static RequestRefusedException OutOfMemoryWithoutEffect() =>
        new(
            StatusCodes.Status413PayloadTooLarge,
            "the request or its response needs more memory than is available, and nothing was written; send or "
                + $"select less data at a time, {MemoryErrors.Advice}"
        );

    /// <summary>Reports a lack of memory at an unknown stage of a request, possibly after a write.</summary>
    internal static Task RespondOutOfMemoryAsync(HttpContext context)
    {
        if (!CanRespond(context))
        {
            context.Abort();
            return Task.CompletedTask;
        }

        EndConnection(context);
        SetUnknown(context);
        context.Response.StatusCode = StatusCodes.Status500InternalServerError;
        return HttpText.WriteAsync(context, OutOfMemory);
    }

    /// <summary>Marks the response of a timed-out write to show that the write may still take effect.</summary>
    internal static void SetUnknown(HttpContext context) => context.Response.Headers[Outcome] = Unknown;

    internal static bool IsUnknown(HttpContext context) => context.Response.Headers[Outcome] == Unknown;

    internal static Task RespondAsync(HttpContext context, Exception failure, NodeNameTable names)
    {
        IHeaderDictionary headers = context.Response.Headers;
        if (failure is UnknownOutcomeException unknown)
        {
            SetUnknown(context);
            headers["X-Graft-Write"] = DescribeLookup(context.Request, unknown);
        }
        else if (
            failure is RejectedException { Reason: not (RejectReason.SessionExpired or RejectReason.AnswerForgotten) }
        )
        {
            headers[Outcome] = Rejected;
        }

        if (failure is RejectedException { Reason: RejectReason.KeyReused })
        {
            headers["X-Graft-Error"] = KeyReused;
        }

        if (failure is OverloadedException overloaded)
        {
            headers.RetryAfter = Math.Max(1, Math.Ceiling(overloaded.RetryAfter.TotalSeconds))
                .ToString(CultureInfo.InvariantCulture);
        }

        EndConnection(context);
        failure = WithKeyOf(context.Request, failure);
        context.Response.StatusCode =
            IsOfMissingGroup(failure) && headers.ContainsKey(DatabaseSelector.IdHeader)
                ? StatusCodes.Status410Gone
                : StatusOf(failure);

        // Replace node IDs with names only in a GraftException. Other errors may quote the request, or list IDs for the
        // client to choose from.
        string text = failure is GraftException ? names.In(Text(failure)) : Text(failure);
        return
            context.Response.StatusCode
                is StatusCodes.Status503ServiceUnavailable
                    or StatusCodes.Status429TooManyRequests
            && EventSourceRetry.AppliesTo(context.Request)
            ? EventSourceRetry.RespondAsync(context, text)
            : HttpText.WriteAsync(context, text);
    }

    /// <summary>Makes a fence final if the client would repeat its key. Without a key, a retry can succeed.</summary>
    internal static Exception WithKeyOf(HttpRequest request, Exception failure) =>
        failure is RejectedException { Reason: RejectReason.Fenced }
        && request.Headers.ContainsKey(IdempotencyKey.Header)
            ? new RequestRefusedException(
                StatusCodes.Status409Conflict,
                $"the request wasn't run, because its {IdempotencyKey.Header} was resolved as rejected; send it with "
                    + "a new key"
            )
            {
                Code = "KEY_USED",
            }
            : failure;

    /// <summary>Returns the value of <c>X-Graft-Write</c>.</summary>
    /// <remarks>The log doesn't record the request's response format, so the client passes it to the lookup.</remarks>
    internal static string DescribeLookup(HttpRequest request, UnknownOutcomeException unknown) =>
        unknown.Write == default
            ? ""
            : Describe(unknown.Write)
                + (unknown.IsCommitOnly ? $"&{CommitOnly}" : "")
                + AnswerForm
                    .Of(QueryParameters.Parse(request.QueryString.Value, SqlRouteOptions.Outcome), isOfQuery: false)
                    .ToParameters();

    /// <summary>Formats a write id as query parameters for <c>/api/v1/outcome</c>.</summary>
    private static string Describe(WriteId write)
    {
        List<string> parts = [];
        if (write.Entry != default)
        {
            parts.Add(
                string.Create(CultureInfo.InvariantCulture, $"entry={write.Entry.Term.Value}.{write.Entry.Index.Value}")
            );
        }

        if (write.Origin != 0)
        {
            parts.Add(string.Create(CultureInfo.InvariantCulture, $"origin={write.Origin}"));
        }

        if (write.Session != 0)
        {
            parts.Add(
                string.Create(CultureInfo.InvariantCulture, $"session={write.Session}&sequence={write.Sequence}")
            );
        }

        return string.Join('&', parts);
    }

    /// <summary>Returns the HTTP status for a failure.</summary>
    internal static int StatusOf(Exception failure) =>
        failure switch
        {
            RequestRefusedException refused => refused.Status,
            BadHttpRequestException bad => bad.StatusCode,
            DatabaseException { Error: DatabaseError.InvalidName or DatabaseError.InvalidSize } =>
                StatusCodes.Status400BadRequest,
            DatabaseException { Error: DatabaseError.NotFound } => StatusCodes.Status404NotFound,
            DatabaseException { Error: DatabaseError.Unfinished } => StatusCodes.Status503ServiceUnavailable,
            DatabaseException or MembershipRefusedException => StatusCodes.Status409Conflict,
            SessionExpiredException or RejectedException { Reason: RejectReason.SessionExpired } =>
                StatusCodes.Status409Conflict,
            TransactionRefusedException { IsLockTimeout: true } => StatusCodes.Status503ServiceUnavailable,
            TransactionRefusedException => StatusCodes.Status409Conflict,
            RejectedException { Reason: RejectReason.Unauthorized } => StatusCodes.Status403Forbidden,
            RejectedException { Reason: RejectReason.KeyReused } => StatusCodes.Status422UnprocessableEntity,
            RejectedException { Reason: RejectReason.TooLarge } => StatusCodes.Status413PayloadTooLarge,
            RejectedException { Reason: RejectReason.DiskFull } or DiskException { Error: DiskError.NoSpace } =>
                StatusCodes.Status507InsufficientStorage,
            RejectedException { Reason: RejectReason.Malformed or RejectReason.NoSuchGroup } =>
                StatusCodes.Status400BadRequest,
            ReadFailedException { Reason: RejectReason.Superseded } => StatusCodes.Status410Gone,
            RejectedException or ReadFailedException or ApplyHaltedException => StatusCodes.Status503ServiceUnavailable,
            UnknownOutcomeException or OperationCanceledException => StatusCodes.Status504GatewayTimeout,
            NotSupportedException => StatusCodes.Status501NotImplemented,
            _ when IsOfChunk(failure) => StatusCodes.Status400BadRequest,
            _ => StatusCodes.Status500InternalServerError,
        };
}
