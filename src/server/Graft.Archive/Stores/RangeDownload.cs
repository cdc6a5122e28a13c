using System.Net.Http.Headers;

namespace Graft.Archive;

/// <summary>Collects a byte range of an object from one or more responses, so that a download can resume.</summary>
/// <param name="name">The object's name.</param>
/// <param name="offset">The first byte of the range.</param>
/// <param name="count">The length of the range, which may extend past the end of the object.</param>
/// <param name="time">The clock.</param>
internal sealed class RangeDownload(string name, long offset, int count, TimeProvider time)
{
    /// <summary>How long a response body may deliver no bytes before the download counts as interrupted.</summary>
    internal static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(15);

    private byte[] _bytes = [];
    private int _received;
    private int _wanted = count;

    internal bool IsComplete => _received >= _wanted;

    internal ReadOnlyMemory<byte> Received => _bytes.AsMemory(0, _received);

    /// <summary>The range to request next.</summary>
    internal (long Offset, int Count) Remaining => (offset + _received, _wanted - _received);

    /// <summary>Reads the response to a request for <see cref="Remaining"/>. Keeps the bytes read on failure.</summary>
    /// <param name="response">The response, or null if the range starts after the end of the object.</param>
    /// <param name="cancellation">Cancels the download.</param>
    /// <exception cref="IOException">The response ended or stalled before the range was complete.</exception>
    internal async Task ReceiveAsync(RangeResponse? response, CancellationToken cancellation)
    {
        if (response is null)
        {
            _wanted = _received;
            return;
        }

        long? objectLength = LengthOf(response);
        _wanted = (int)Math.Clamp(objectLength - offset ?? _wanted, _received, _wanted);
        if (_bytes.Length < _wanted)
        {
            Array.Resize(ref _bytes, _wanted);
        }

        while (!IsComplete)
        {
            using var stall = new CancellationTokenSource(StallTimeout, time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(stall.Token, cancellation);
            try
            {
                // If the object's length is unknown, the next request finds out whether this was the end.
                int read = await response.Body.ReadAsync(_bytes.AsMemory(_received.._wanted), linked.Token);
                _received += read > 0 ? read : throw new EndOfStreamException($"The download of {name} ended early.");
            }
            catch (OperationCanceledException timeout) when (!cancellation.IsCancellationRequested)
            {
                throw new IOException($"The download of {name} stalled for {StallTimeout.TotalSeconds:0} s.", timeout);
            }
        }
    }

    // Checks that the body starts at the requested byte, and returns the whole object's length if that is known.
    private long? LengthOf(RangeResponse response)
    {
        bool isPartial = response.IsPartial;
        ContentRangeHeaderValue? range =
            isPartial && ContentRangeHeaderValue.TryParse(response.ContentRange, out ContentRangeHeaderValue? parsed)
                ? parsed
                : null;
        long next = offset + _received;
        if ((isPartial ? range?.From ?? next : 0) != next)
        {
            throw new ArchiveException(
                ArchiveError.Failed,
                "The storage service doesn't support range requests, which the archive requires."
            )
            {
                Object = name,
            };
        }

        return isPartial ? range?.Length
            : response.ContentLength >= 0 ? response.ContentLength
            : null;
    }
}
