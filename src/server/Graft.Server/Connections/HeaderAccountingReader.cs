using System.Buffers;
using System.IO.Pipelines;
using System.Threading.Tasks.Sources;
using Microsoft.AspNetCore.Connections;

namespace Graft.Server;

/// <summary>
/// Accounts for the memory of request headers until the request is authenticated. Headers can be large, because the URL
/// may contain a SQL statement.
/// </summary>
/// <remarks>
/// Small headers are always accepted. The reader implements <see cref="IValueTaskSource"/> directly to avoid an extra
/// async method per request.
/// </remarks>
/// <param name="connection">The connection, after TLS decryption if TLS is used.</param>
/// <param name="client">Reports whether a request is being served.</param>
/// <param name="budget">The memory budget that all connections share.</param>
internal sealed class HeaderAccountingReader(
    ConnectionContext connection,
    ClientConnection client,
    HeaderMemoryBudget budget
) : PipeReader, IValueTaskSource<ReadResult>
{
    /// <summary>Headers up to this size aren't counted.</summary>
    internal const int ShortBytes = 16 << 10;

    private readonly PipeReader _bytes = connection.Transport.Input;
    private readonly HeaderMemoryBudget.Head _head = new(() =>
        connection.Abort(
            new ConnectionAbortedException("Too many unauthenticated requests with large headers are in progress.")
        )
    );

    private ReadOnlySequence<byte> _seen;
    private ValueTask<ReadResult> _reading;
    private Action? _resume;
    private Action<object?>? _continuation;
    private object? _state;

    // Bytes already consumed count too, because HTTP/2 copies headers elsewhere as they arrive.
    private long _taken;
    private int _settled;
    private bool _hasLongUrl;

    /// <summary>Serves a connection with header accounting from this point on.</summary>
    internal static async Task ServeAsync(
        ConnectionContext connection,
        HeaderMemoryBudget budget,
        SharedPort port,
        ConnectionDelegate next
    )
    {
        if (
            !connection.Items.TryGetValue(typeof(ClientConnection), out object? item)
            || item is not ClientConnection client
        )
        {
            await next(connection);
            return;
        }

        IDuplexPipe transport = connection.Transport;
        var reader = new HeaderAccountingReader(connection, client, budget);
        connection.Transport = new Counted(reader, transport.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = transport;
            reader.Hold(0);
        }

        if (reader._hasLongUrl)
        {
            await port.RejectHttpAsync(connection, "414 URI Too Long", RequestLimits.LongUrl);
        }
    }

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ResetIfSettled();
#pragma warning disable CA2012 // Awaited exactly once, through this reader.
        _reading = _bytes.ReadAsync(cancellationToken);
#pragma warning restore CA2012
        return new ValueTask<ReadResult>(this, token: 0);
    }

    ReadResult IValueTaskSource<ReadResult>.GetResult(short token)
    {
#pragma warning disable VSTHRD002 // Called only after the read has completed.
        ReadResult read = _reading.GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
        if (client.Requests == 0 && BeginsWithLongUrl(read.Buffer))
        {
            // The web server's own response would have no text. After this exception, it sends none.
            _hasLongUrl = true;
            _bytes.AdvanceTo(read.Buffer.End);
            throw new IOException(RequestLimits.LongUrl);
        }

        _seen = read.Buffer;
        return read;
    }

    // The web server consumes whole lines. The request line's method ends with a space, a header's name with a colon.
    private static bool BeginsWithLongUrl(in ReadOnlySequence<byte> bytes)
    {
        if (bytes.Length < RequestLimits.AddressBytesMax)
        {
            return false;
        }

        var line = new SequenceReader<byte>(bytes.Slice(0, RequestLimits.AddressBytesMax));
        return line.TryAdvanceToAny(" :\n"u8, advancePastDelimiter: false)
            && line.IsNext((byte)' ')
            && !line.TryAdvanceTo((byte)'\n');
    }

    ValueTaskSourceStatus IValueTaskSource<ReadResult>.GetStatus(short token) =>
        _reading switch
        {
            { IsCompleted: false } => ValueTaskSourceStatus.Pending,
            { IsCompletedSuccessfully: true } => ValueTaskSourceStatus.Succeeded,
            { IsCanceled: true } => ValueTaskSourceStatus.Canceled,
            _ => ValueTaskSourceStatus.Faulted,
        };

    // Ignores the flags: the web server has no context to resume in.
    void IValueTaskSource<ReadResult>.OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    )
    {
        (_continuation, _state) = (continuation, state);
        _reading.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(_resume ??= Resume);
    }

    private void Resume() => _continuation!(_state);

    public override bool TryRead(out ReadResult result)
    {
        bool isRead = _bytes.TryRead(out result);
        _seen = result.Buffer;
        return isRead;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        ResetIfSettled();
        if (!client.IsServed && !_seen.IsEmpty)
        {
            long taken = _seen.Slice(0, consumed).Length;
            _taken += taken;

            // Cap the count at the header limit: further bytes belong to an unread body, which is discarded.
            long maxBytes = (client.Requests + 1L) * RequestLimits.HeadBytesMax;
            long bytes = Math.Min(maxBytes, _taken + _seen.Length - taken);
            Hold(bytes > ShortBytes ? bytes : 0);
        }

        _seen = default;
        _bytes.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => _bytes.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _bytes.Complete(exception);

    // Resets the count when the earlier bytes belong to a request that was admitted or has completed.
    private void ResetIfSettled()
    {
        if (_settled != client.Settled)
        {
            (_settled, _taken) = (client.Settled, 0);
            Hold(0);
        }
    }

    // Rounds up so that the reservation grows in steps. Bytes arrive a few kilobytes at a time.
    private void Hold(long bytes) => budget.Hold(_head, (bytes + ShortBytes - 1) / ShortBytes * ShortBytes);

    private sealed record Counted(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
