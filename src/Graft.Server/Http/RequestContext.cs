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
    MemoryBudget answers,
    GcTrigger? spent
) : IDisposable
{
    private const int BytesPerValue = 100;

    // The connection accepts this much without blocking, whether or not the client is reading.
    private const int SmallResponseBytes = 64 * 1024;

    private static readonly string[] Compressions = ["gzip", "x-gzip", "deflate", "compress", "br", "zstd"];

    private readonly Lock _ending = new();
    private readonly long _began = TimeProvider.System.GetTimestamp();
    private long _bodyBytes;
    private long _responseBytes;
    private string? _share;
    private ClientConnection? _guest;
    private bool _isKnown;
    private bool _isOver;

    internal HttpContext Http => context;

    internal HttpRequest Request => context.Request;

    internal HttpResponse Response => context.Response;

    internal QueryParameters Parameters => parameters;

    /// <summary>The authenticated user.</summary>
    internal Caller Caller { get; private set; } = Caller.Anybody;

    /// <summary>The user and address, by which the node shares its read connections fairly.</summary>
    internal (string User, string Address) Asker =>
        (Caller.Name, LoginThrottle.AddressKeyOf(context.Connection.RemoteIpAddress));

    /// <summary>
    /// The key by which memory is shared fairly: the user, or the address if there is no authentication.
    /// </summary>
    internal string Share =>
        _share ??= Caller.Login is null
            ? LoginThrottle.AddressKeyOf(context.Connection.RemoteIpAddress)
            : $"user {Caller.Name}";

    /// <summary>Whether the response is embedded in a gRPC response, which has its own status for failures.</summary>
    internal bool IsWithinCall { get; init; }

    /// <summary>Canceled when the client disconnects.</summary>
    internal CancellationToken Aborted => context.RequestAborted;

    /// <summary>The timeout of the whole request.</summary>
    internal TimeSpan Timeout =>
        parameters.Duration("timeout") is { } timeout && timeout > TimeSpan.Zero ? timeout : options.DefaultTimeout;

    /// <summary>The elapsed time, if the client requested timings.</summary>
    internal TimeSpan? Elapsed => parameters.Has("timings") ? TimeProvider.System.GetElapsedTime(_began) : null;

    /// <summary>The bytes of the request memory budget used by the body read so far.</summary>
    internal long BodyBytes => _bodyBytes;

    internal bool WantsLines =>
        parameters.Find("format") == "ndjson"
        || (
            parameters.Find("format") is null
            && Request.Headers.Accept.ToString().Contains("application/x-ndjson", StringComparison.OrdinalIgnoreCase)
        );

    internal void SetHeader(string name, string value) => Response.Headers[name] = value;

    internal void SetHeader(string name, ulong value) => SetHeader(name, value.ToString(CultureInfo.InvariantCulture));

    /// <summary>
    /// Records that the caller is authenticated, or that no authentication is required. Until then the limits for
    /// unauthenticated clients apply.
    /// </summary>
    /// <exception cref="OperationCanceledException">The connection was just closed.</exception>
    internal void Admit(Caller caller)
    {
        if (!_isKnown && ClientConnection.Of(context) is { } guest)
        {
            _guest = guest.TryAdmit() ? guest : throw new OperationCanceledException(Aborted);
        }

        (Caller, _share, _isKnown) = (caller, null, true);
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
                $"the body is compressed ({encoding}), and isn't unpacked here; send it as it is, without Content-Encoding"
            );
        }
    }

    /// <summary>Reads the body. Before authentication, only a small body is accepted.</summary>
    /// <exception cref="RequestRefusedException">
    /// The body is too large or too slow, or the memory budget is exhausted.
    /// </exception>
    internal ValueTask<ReadOnlyMemory<byte>> ReadBodyAsync() => _isKnown ? ReadKnownAsync() : ReadUnknownAsync();

    private async ValueTask<ReadOnlyMemory<byte>> ReadUnknownAsync()
    {
        const int Most = UnauthenticatedLimits.BytesMax;
        using var late = CancellationTokenSource.CreateLinkedTokenSource(Aborted);
        late.CancelAfter(UnauthenticatedLimits.TimeMax);
        try
        {
            while (Request.ContentLength is null or <= Most)
            {
                ReadResult read = await Request.BodyReader.ReadAsync(late.Token);
                if (read.Buffer.Length > Most)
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
                $"without a login a body has to come within {UnauthenticatedLimits.TimeMax.TotalSeconds} s"
            );
        }

        throw new RequestRefusedException(
            StatusCodes.Status413PayloadTooLarge,
            $"without a login a body has up to {Most} bytes, and this one has more"
        );
    }

    private async ValueTask<ReadOnlyMemory<byte>> ReadKnownAsync()
    {
        var body = new ArrayBufferWriter<byte>((int)Math.Clamp(Request.ContentLength ?? 256, 1, 1 << 20));
        while (true)
        {
            ReadResult read = await ReadAsync();
            try
            {
                TakeBody(read.Buffer.Length);
                _bodyBytes += read.Buffer.Length;
                if (_bodyBytes > options.RequestBytesMax)
                {
                    throw new RequestRefusedException(
                        StatusCodes.Status413PayloadTooLarge,
                        $"the body is longer than {options.RequestBytesMax} bytes"
                    );
                }

                foreach (ReadOnlyMemory<byte> segment in read.Buffer)
                {
                    body.Write(segment.Span);
                }
            }
            finally
            {
                // Advance even for a rejected request. The web server drains the rest of the body, and would otherwise
                // close the connection before the error response is sent.
                Request.BodyReader.AdvanceTo(read.Buffer.End);
            }

            if (read.IsCompleted)
            {
                return body.WrittenMemory;
            }
        }
    }

    /// <summary>
    /// Charges the request for the memory of its parsed values: a zero and a comma expand to about a hundred bytes.
    /// </summary>
    /// <exception cref="RequestRefusedException">The memory budget is exhausted. The client should retry.</exception>
    internal ReadOnlyMemory<byte> Reserve(ReadOnlyMemory<byte> body)
    {
        long bytes = BytesPerValue * ValueCount.In(body.Span);
        if (bytes > bodies.PerOwnerMax - _bodyBytes)
        {
            throw new RequestRefusedException(
                StatusCodes.Status413PayloadTooLarge,
                "the request has more values than fit in memory; send them in several"
            );
        }

        TakeBody(bytes);
        _bodyBytes += bytes;
        return body;
    }

    // Enforces a pause limit. The bytes already received occupy memory, and the web server's own minimum data rate is
    // very low.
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
            $"nothing of the body has come for {RequestLimits.BodyPauseMax.TotalSeconds} s"
        );
    }

    private void TakeBody(long bytes)
    {
        if (!bodies.TryReserve(Share, bytes))
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                "too many bytes of requests are under way; try again"
            );
        }
    }

    /// <summary>
    /// Keeps the body's memory reserved until a task completes, even if that is long after the response.
    /// </summary>
    internal void KeepBodyUntil(Task end)
    {
        long kept = _bodyBytes;
        _bodyBytes = 0;
        string share = Share;
        _ = end.ContinueWith(
            _ => bodies.Release(share, kept),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
    }

    /// <summary>
    /// Reserves memory for a result and its rendered form, if available now. Thread-safe, because a query may start
    /// after its request has ended.
    /// </summary>
    internal bool TryReserveResponse(int bytesMax)
    {
        lock (_ending)
        {
            if (_isOver)
            {
                return false;
            }

            long bytes = ReservationFor(bytesMax);
            _responseBytes = answers.TryReserve(Share, bytes) ? bytes : 0;
            return _responseBytes > 0;
        }
    }

    /// <summary>Reserves memory for a result and its rendered form, waiting if necessary.</summary>
    /// <exception cref="RequestRefusedException">No memory became available in time.</exception>
    internal Task ReserveResponseAsync(int bytesMax) => WaitForMemoryAsync(ReservationFor(bytesMax));

    /// <summary>Releases the response reservation, for when a different, small response will be sent.</summary>
    internal void ReleaseResponse()
    {
        if (_responseBytes > 0)
        {
            answers.Release(Share, _responseBytes);
            _responseBytes = 0;
        }
    }

    private async Task WaitForMemoryAsync(long bytes)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(Aborted);
        late.CancelAfter(Timeout);
        try
        {
            await answers.ReserveAsync(Share, bytes, late.Token);
            _responseBytes = bytes;
        }
        catch (OperationCanceledException) when (!Aborted.IsCancellationRequested)
        {
            throw TooManyResponses();
        }
    }

    /// <summary>
    /// Sends a JSON response that may be large. It stays in memory until the client has read it, however slowly.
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
        long needed = output.WrittenCount > SmallResponseBytes ? output.WrittenCount : 0;
        if (needed < _responseBytes)
        {
            answers.Release(Share, _responseBytes - needed);
            _responseBytes = needed;
        }
        else if (_responseBytes == 0 && needed > 0)
        {
            // The response was expected to be small, and isn't much larger.
            await WaitForMemoryAsync(Math.Min(needed, answers.PerOwnerMax));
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
    private long ReservationFor(int bytesMax) => Math.Min(2L * bytesMax, answers.PerOwnerMax);

    private static RequestRefusedException TooManyResponses() =>
        new(StatusCodes.Status503ServiceUnavailable, "too many bytes of answers are under way; try again");

    /// <summary>Releases the memory reserved for the body and the response.</summary>
    public void Dispose()
    {
        if (_bodyBytes > 0)
        {
            bodies.Release(Share, _bodyBytes);
        }

        lock (_ending)
        {
            _isOver = true;
            ReleaseResponse();
        }

        _guest?.Dismiss();
    }

    internal Task RespondAsync(int status, string text)
    {
        Response.StatusCode = status;
        return HttpText.WriteAsync(context, text);
    }

    internal Task RespondJsonAsync(Action<GoJson> write) =>
        HttpText.WriteJsonAsync(context, output => write(new GoJson(output, parameters.Has("pretty"))));
}
