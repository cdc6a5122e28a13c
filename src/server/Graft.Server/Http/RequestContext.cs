using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The context of one HTTP request, with its parsed query parameters.</summary>
internal sealed class RequestContext(
    HttpContext context,
    QueryParameters parameters,
    ServerOptions options,
    MemoryBudget bodies,
    MemoryBudget responses,
    RequestPacer pacer,
    GcTrigger? spent
) : IDisposable
{
    private static readonly string[] Compressions = ["gzip", "x-gzip", "deflate", "compress", "br", "zstd"];

    private readonly Lock _ending = new();
    private readonly long _began = TimeProvider.System.GetTimestamp();
    private long _responseBytes;
    private RequestMemoryLease? _memory;
    private string? _share;
    private ClientConnection? _connection;
    private bool _isAdmitted;
    private bool _isDisposed;

    internal HttpContext Http => context;

    internal HttpRequest Request => context.Request;

    internal HttpResponse Response => context.Response;

    internal QueryParameters Parameters => parameters;

    internal RequestPacer Pacer => pacer;

    /// <summary>The authenticated user.</summary>
    internal Caller Caller { get; private set; } = Caller.Anybody;

    /// <summary>The client's user name and address. The node shares its read connections fairly among these.</summary>
    internal (string User, string Address) Asker =>
        (Caller.Name, LoginThrottle.AddressKeyOf(context.Connection.RemoteIpAddress));

    /// <summary>
    /// The key by which memory is shared fairly: the user, or the address if there is no authentication.
    /// </summary>
    internal string Share =>
        _share ??= Caller.Login is null
            ? LoginThrottle.AddressKeyOf(context.Connection.RemoteIpAddress)
            : $"user{Caller.Database} {Caller.Name}";

    /// <summary>Whether the response is embedded in a gRPC response, which has its own status for failures.</summary>
    internal bool IsWithinCall => Call is not null;

    /// <summary>The enclosing gRPC call, and the part of its body that is this request's body.</summary>
    internal (RequestContext Exchange, ReadOnlyMemory<byte> Body)? Call { private get; set; }

    /// <summary>The memory of the body and its parsed values. Use it only after <see cref="Admit"/>.</summary>
    internal RequestMemoryLease Memory => Call?.Exchange.Memory ?? (_memory ??= new RequestMemoryLease(bodies, Share));

    /// <summary>An error that only an authenticated caller may see. <see cref="Admit"/> throws it.</summary>
    internal RequestRefusedException? PendingRefusal { get; set; }

    /// <summary>The named database that the request selects, or null for the default database.</summary>
    internal DatabaseLogin? Database { get; set; }

    /// <summary>The details that a handler adds to the request's <see cref="AuditEvent.Action"/>.</summary>
    internal string? AuditAction { get; set; }

    /// <summary>Canceled when the client disconnects.</summary>
    internal CancellationToken Aborted => context.RequestAborted;

    /// <summary>The timeout of the whole request, less the time that it was held at startup.</summary>
    internal TimeSpan Timeout =>
        HeldTime.Deduct(
            context,
            parameters.Duration("timeout") is { } timeout && timeout > TimeSpan.Zero ? timeout : options.DefaultTimeout
        );

    /// <summary>The elapsed time, if the client requested timings.</summary>
    internal TimeSpan? Elapsed => parameters.Has("timings") ? TimeProvider.System.GetElapsedTime(_began) : null;

    internal bool WantsLines =>
        parameters.Find("format") == "ndjson"
        || (
            parameters.Find("format") is null
            && Request.Headers.Accept.ToString().Contains("application/x-ndjson", StringComparison.OrdinalIgnoreCase)
        );

    /// <summary>The request's <c>typing</c> option, or else the node's default.</summary>
    internal Typing Typing =>
        parameters.Find("typing") switch
        {
            "lossless" => Typing.Lossless,
            "rqlite" => Typing.Rqlite,
            _ => options.RqliteTyping ? Typing.Rqlite : Typing.Plain,
        };

    /// <summary>Returns the response format that the request's options and the node's settings select.</summary>
    internal AnswerForm FormOf(bool isOfQuery) =>
        AnswerForm.Of(parameters, isOfQuery) with
        {
            HasRqliteTyping = Typing == Typing.Rqlite,
        };

    internal void SetHeader(string name, string value) => Response.Headers[name] = value;

    internal void SetHeader(string name, ulong value) => SetHeader(name, value.ToString(CultureInfo.InvariantCulture));

    /// <summary>
    /// Records that the caller is authenticated, or that no authentication is required. Until then the limits for
    /// unauthenticated clients apply.
    /// </summary>
    /// <exception cref="OperationCanceledException">The connection was just closed.</exception>
    internal void Admit(Caller caller)
    {
        if (!_isAdmitted && ClientConnection.Of(context) is { } connection)
        {
            _connection = connection.TryAdmit() ? connection : throw new OperationCanceledException(Aborted);
        }

        (Caller, _share, _isAdmitted) = (caller, null, true);
        if (PendingRefusal is { } refusal)
        {
            throw refusal;
        }
    }

    /// <summary>Lets the connection be evicted again, for a request that lasts while its client is idle.</summary>
    internal void Dismiss()
    {
        _connection?.Dismiss();
        _connection = null;
    }

    /// <exception cref="RequestRefusedException">The caller lacks a permission, which the message names.</exception>
    internal void Demand(RequiredPermission needs)
    {
        if (Caller.Lacks(needs) is { } permission)
        {
            throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                $"{Caller.Name} lacks the permission {permission}"
            );
        }
    }

    /// <summary>
    /// Rejects a compressed body, which would otherwise look corrupt. Other Content-Encoding values are ignored,
    /// because some clients put their charset there.
    /// </summary>
    /// <exception cref="RequestRefusedException">The body is compressed.</exception>
    internal void ThrowIfCompressed()
    {
        string encoding = Request.Headers.ContentEncoding.ToString();
        if (
            encoding.Length > 0
            && encoding
                .Split(',', StringSplitOptions.TrimEntries)
                .Intersect(Compressions, StringComparer.OrdinalIgnoreCase)
                .Any()
        )
        {
            throw new RequestRefusedException(
                StatusCodes.Status415UnsupportedMediaType,
                $"compressed request bodies ({encoding}) are not supported; "
                    + "send the body uncompressed, without Content-Encoding"
            );
        }
    }

    /// <summary>Reads the body. Before authentication, only a small body is accepted.</summary>
    /// <exception cref="RequestRefusedException">
    /// The body is too large or too slow, or the memory budget is exhausted.
    /// </exception>
    internal ValueTask<ReadOnlyMemory<byte>> ReadBodyAsync() =>
        Call is { } call ? new(call.Body)
        : _isAdmitted ? ReadAuthenticatedBodyAsync()
        : ReadUnauthenticatedBodyAsync();

    private async ValueTask<ReadOnlyMemory<byte>> ReadUnauthenticatedBodyAsync()
    {
        const int MaxBytes = UnauthenticatedLimits.BytesMax;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(Aborted);
        deadline.CancelAfter(UnauthenticatedLimits.TimeMax);
        try
        {
            while (Request.ContentLength is null or <= MaxBytes)
            {
                ReadResult read = await Request.BodyReader.ReadAsync(deadline.Token);
                if (read.Buffer.Length > MaxBytes)
                {
                    Request.BodyReader.AdvanceTo(read.Buffer.End);
                    break;
                }

                if (read.IsCompleted)
                {
                    byte[] body = read.Buffer.ToArray();
                    Request.BodyReader.AdvanceTo(read.Buffer.End);
                    return body;
                }

                Request.BodyReader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            }
        }
        catch (OperationCanceledException) when (!Aborted.IsCancellationRequested)
        {
            throw new RequestRefusedException(
                StatusCodes.Status408RequestTimeout,
                "timed out reading the request body: an unauthenticated client must send the body within "
                    + $"{UnauthenticatedLimits.TimeMax.TotalSeconds} s"
            );
        }

        throw new RequestRefusedException(
            StatusCodes.Status413PayloadTooLarge,
            $"request body too large: the limit for unauthenticated clients is {MaxBytes} bytes"
        );
    }

    private async ValueTask<ReadOnlyMemory<byte>> ReadAuthenticatedBodyAsync()
    {
        const int LargeBodyBytes = 4 << 20;
        long reserved = 0;
        var body = new BodyBuffer(Request.ContentLength);
        while (true)
        {
            ReadResult read = await ReadAsync();
            try
            {
                // A large body reserves its whole length. Otherwise several could each get a part, and all fail.
                long arrived = body.WrittenCount + read.Buffer.Length;
                long needed = arrived > LargeBodyBytes ? Math.Max(arrived, Request.ContentLength ?? 0) : arrived;
                if (needed > options.RequestBytesMax)
                {
                    throw new RequestRefusedException(
                        StatusCodes.Status413PayloadTooLarge,
                        $"request body too large: the limit is {options.RequestBytesMax} bytes"
                    );
                }

                Memory.Take(needed - reserved);
                reserved = needed;
                read.Buffer.CopyTo(body.GetMemory((int)read.Buffer.Length).Span);
                body.Advance((int)read.Buffer.Length);
            }
            finally
            {
                // Advance even for a rejected request. The web server drains the rest of the body, and would otherwise
                // close the connection before the error response is sent.
                Request.BodyReader.AdvanceTo(read.Buffer.End);
            }

            if (read.IsCompleted)
            {
                await Memory.WaitForTurnAsync(pacer, body.WrittenCount, Aborted);
                return body.WrittenMemory;
            }
        }
    }

    /// <summary>Charges the request for the memory of the values in a JSON body.</summary>
    /// <inheritdoc cref="RequestMemoryLease.Take" path="/exception"/>
    internal ReadOnlyMemory<byte> Reserve(ReadOnlyMemory<byte> body)
    {
        Memory.TakeValues(ValueCount.In(body.Span));
        return body;
    }

    // Times out if the client stops sending. The bytes already received occupy memory, and the web server's own minimum
    // data rate is very low.
    private async ValueTask<ReadResult> ReadAsync()
    {
        ValueTask<ReadResult> reading = Request.BodyReader.ReadAsync(Aborted);
        if (reading.IsCompleted)
        {
            return await reading;
        }

        using var pause = new Timer(
            static reader => ((PipeReader)reader!).CancelPendingRead(),
            Request.BodyReader,
            RequestLimits.BodyPauseMax,
            System.Threading.Timeout.InfiniteTimeSpan
        );
        ReadResult read = await reading;
        if (!read.IsCanceled)
        {
            return read;
        }

        Request.BodyReader.AdvanceTo(read.Buffer.End);
        throw new RequestRefusedException(
            StatusCodes.Status408RequestTimeout,
            $"timed out reading the request body: no data was received for {RequestLimits.BodyPauseMax.TotalSeconds} s"
        );
    }

    /// <summary>
    /// Reserves memory for a result and the rendered response, if available now. Thread-safe, because a query may start
    /// after the request has ended.
    /// </summary>
    internal bool TryReserveResponse(int bytesMax)
    {
        lock (_ending)
        {
            if (_isDisposed)
            {
                return false;
            }

            long bytes = ReservationFor(bytesMax);
            _responseBytes = responses.TryReserve(Share, bytes) ? bytes : 0;
            return _responseBytes > 0;
        }
    }

    /// <summary>Reserves memory for a result and the rendered response, waiting if necessary.</summary>
    /// <exception cref="RequestRefusedException">No memory became available in time.</exception>
    internal Task ReserveResponseAsync(int bytesMax) => WaitForMemoryAsync(ReservationFor(bytesMax));

    /// <summary>Releases the response reservation, for when a different, small response will be sent.</summary>
    internal void ReleaseResponse()
    {
        if (_responseBytes > 0)
        {
            responses.Release(Share, _responseBytes);
            _responseBytes = 0;
        }
    }

    private async Task WaitForMemoryAsync(long bytes)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(Aborted);
        deadline.CancelAfter(Timeout);
        try
        {
            await responses.ReserveAsync(Share, bytes, deadline.Token);
            _responseBytes = bytes;
        }
        catch (OperationCanceledException) when (!Aborted.IsCancellationRequested)
        {
            throw TooManyResponses();
        }
    }

    /// <summary>
    /// Sends a JSON response that may be large. The response stays in memory until the client has read it, however
    /// slowly.
    /// </summary>
    /// <exception cref="RequestRefusedException">
    /// Other responses are waiting for their clients, and no memory became available in time. The client should retry.
    /// </exception>
    internal async Task RespondLargeAsync(Action<IBufferWriter<byte>> write)
    {
        using var output = new PooledBufferWriter();
        write(output);
        await RespondLargeAsync(output, "application/json; charset=utf-8");
    }

    /// <summary>Sends an already rendered response that may be large.</summary>
    /// <inheritdoc cref="RespondLargeAsync(Action{IBufferWriter{byte}})" path="/exception"/>
    internal async Task RespondLargeAsync(PooledBufferWriter output, string type)
    {
        long needed = output.WrittenCount > ResponseSizes.MaxUnreservedSendBytes ? output.WrittenCount : 0;
        if (needed < _responseBytes)
        {
            responses.Release(Share, _responseBytes - needed);
            _responseBytes = needed;
        }
        else if (_responseBytes == 0 && needed > 0)
        {
            // No memory was reserved, because the response was expected to be small. Reserve its actual size now.
            await WaitForMemoryAsync(Math.Min(needed, responses.PerOwnerMax));
        }

        Response.ContentType = type;
        Response.ContentLength = output.WrittenCount;
        await output.SendAsync(Response.BodyWriter, Aborted);
        if (needed > 0)
        {
            // Counted twice: once as rows and once as rendered text.
            spent?.Record(2 * needed);
        }
    }

    // Enough for two copies, capped at one client's share.
    private long ReservationFor(int bytesMax) => Math.Min(2L * bytesMax, responses.PerOwnerMax);

    private static RequestRefusedException TooManyResponses() =>
        new(StatusCodes.Status503ServiceUnavailable, "responses in progress are using too much memory; retry later");

    /// <summary>Releases the memory reserved for the body and the response.</summary>
    public void Dispose()
    {
        _memory?.Dispose();
        lock (_ending)
        {
            _isDisposed = true;
            ReleaseResponse();
        }

        Dismiss();
    }

    internal Task RespondAsync(int status, string text)
    {
        Response.StatusCode = status;
        return HttpText.WriteAsync(context, text);
    }

    internal Task RespondJsonAsync(Action<GoJson> write) =>
        HttpText.WriteJsonAsync(context, output => write(new GoJson(output, parameters.Has("pretty"))));
}
