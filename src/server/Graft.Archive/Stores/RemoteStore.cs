using System.Runtime.InteropServices;

namespace Graft.Archive;

/// <summary>The base of stores that use HTTP. Limits the duration of requests, and resumes downloads.</summary>
/// <param name="time">The clock.</param>
internal abstract class RemoteStore(TimeProvider time) : IArchiveStore
{
    private const int BytesPerSecondLeast = 64 * 1024;

    // Limits for resuming one download: consecutive attempts that received nothing, and all attempts.
    private const int FruitlessAttemptsMax = 3;
    private const int AttemptsMax = 200;

    private static readonly TimeSpan BaseTimeout = TimeSpan.FromSeconds(30);

    public abstract string Location { get; }

    /// <summary>Names the service that a request waits for, at the start of an error message.</summary>
    protected abstract string Host { get; }

    public abstract Task<PutOutcome> PutAsync(
        string name,
        ReadOnlyMemory<byte> content,
        CancellationToken cancellation
    );

    public async Task<ReadOnlyMemory<byte>> ReadAsync(
        string name,
        long offset,
        int count,
        CancellationToken cancellation
    )
    {
        var download = new RangeDownload(name, offset, count, time);
        for (int attempt = 1, fruitless = 0; !download.IsComplete; attempt++)
        {
            int before = download.Received.Length;
            bool hasResponse = false;
            try
            {
                // A slow download needs no longer timeout, because it resumes.
                await RequestAsync(
                    name,
                    bytes: 0,
                    async token =>
                    {
                        (long start, int length) = download.Remaining;
                        using RangeResponse? response = await GetAsync(name, start, length, token);
                        hasResponse = true;
                        await download.ReceiveAsync(response, token);
                        return true;
                    },
                    cancellation
                );
            }
            catch (ArchiveException exception)
                when (hasResponse && exception.Error is ArchiveError.Away or ArchiveError.Slow)
            {
                // The SDKs detect no stalled body, and the AWS SDK retries only until the headers arrive.
                fruitless = download.Received.Length > before ? 0 : fruitless + 1;
                if (fruitless == FruitlessAttemptsMax || attempt >= AttemptsMax)
                {
                    throw;
                }
            }
        }

        return download.Received;
    }

    public abstract Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation);

    public abstract Task DeleteAsync(string name, CancellationToken cancellation);

    public abstract void Dispose();

    protected static MemoryStream Open(ReadOnlyMemory<byte> content) =>
        MemoryMarshal.TryGetArray(content, out ArraySegment<byte> array)
            ? new MemoryStream(array.Array!, array.Offset, array.Count, writable: false)
            : new MemoryStream(content.ToArray(), writable: false);

    /// <summary>Requests a range of an object.</summary>
    /// <returns>Null if the range starts after the end of the object.</returns>
    protected abstract Task<RangeResponse?> GetAsync(
        string name,
        long offset,
        int count,
        CancellationToken cancellation
    );

    /// <summary>Returns an object's length, or null if the object doesn't exist.</summary>
    protected abstract Task<long?> FindAsync(string name, CancellationToken cancellation);

    /// <summary>Prepares the client and its credentials, and then calls <paramref name="send"/>.</summary>
    protected abstract Task<T> SendAsync<T>(Func<CancellationToken, Task<T>> send, CancellationToken cancellation);

    /// <summary>Translates an exception of the SDK.</summary>
    protected abstract ArchiveException Explain(string name, Exception exception);

    /// <summary>Determines the outcome of an upload that the service rejected because of a conflict.</summary>
    protected async Task<PutOutcome> ResolveConflictAsync(
        string name,
        ReadOnlyMemory<byte> content,
        ErrorResponse conflict,
        CancellationToken cancellation
    ) =>
        await FindAsync(name, cancellation) is { } length
            ? await CompareAsync(name, length, content, cancellation)
            : throw new ArchiveException(
                ArchiveError.Slow,
                $"{Host} rejected the upload of {name}, possibly because another process is writing it. {conflict}"
            )
            {
                Object = name,
            };

    protected async Task<PutOutcome> CompareAsync(
        string name,
        long length,
        ReadOnlyMemory<byte> content,
        CancellationToken cancellation
    )
    {
        if (length != content.Length)
        {
            return PutOutcome.Other;
        }

        ReadOnlyMemory<byte> existing = await ReadAsync(name, 0, content.Length, cancellation);
        return existing.Span.SequenceEqual(content.Span) ? PutOutcome.Same : PutOutcome.Other;
    }

    /// <summary>Sends a request with a timeout that allows for the number of bytes to upload.</summary>
    protected async Task<T> RequestAsync<T>(
        string name,
        int bytes,
        Func<CancellationToken, Task<T>> send,
        CancellationToken cancellation
    )
    {
        TimeSpan timeout = BaseTimeout + TimeSpan.FromSeconds(bytes / BytesPerSecondLeast);
        using var timeoutSource = new CancellationTokenSource(timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeoutSource.Token, cancellation);
        try
        {
            return await SendAsync(send, linked.Token);
        }
        catch (Exception exception)
            when (timeoutSource.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            string message = $"{Host} did not respond within {timeout.TotalSeconds:0} s. Check the network.";
            throw new ArchiveException(ArchiveError.Slow, message, exception) { Object = name };
        }
        catch (Exception exception) when (exception is not ArchiveException)
        {
            // An SDK may wrap a cancellation in an exception of its own.
            cancellation.ThrowIfCancellationRequested();
            throw Explain(name, exception);
        }
    }
}
