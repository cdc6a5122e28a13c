using System.Net;
using System.Runtime.InteropServices;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace Graft.Archive;

/// <summary>An archive in an S3 bucket, accessed through the AWS SDK.</summary>
/// <remarks>
/// <para>
/// We pass the credentials, region and configuration mode explicitly. Otherwise the SDK would try to discover them,
/// which contacts other hosts.
/// </para>
/// <para>
/// Put requests carry <c>If-None-Match: *</c>. Some servers ignore that header, so we first check whether the object
/// exists. If two writers race, such a server keeps the later object.
/// </para>
/// </remarks>
internal sealed class BucketStore : IArchiveStore
{
    private const string AnyRegion = "us-east-1";
    private const int BytesPerSecondLeast = 64 * 1024;

    private static readonly TimeSpan BaseTimeout = TimeSpan.FromSeconds(30);

    private readonly BucketUrl _url;
    private readonly TimeProvider _time;
    private readonly BucketCredentials? _credentials;
    private readonly BucketFailures _failures;
    private readonly AmazonS3Client _client;

    /// <summary>Creates the store without contacting the bucket.</summary>
    /// <param name="url">The bucket's URL.</param>
    /// <param name="environment">Returns the value of an environment variable.</param>
    /// <param name="time">The clock.</param>
    /// <param name="http">Creates the HTTP client, or null for the SDK's default.</param>
    /// <exception cref="ArchiveException">Neither a region nor an endpoint is configured.</exception>
    internal BucketStore(
        BucketUrl url,
        Func<string, string?> environment,
        TimeProvider time,
        HttpClientFactory? http = null
    )
    {
        (_url, _time) = (url, time);
        AmazonS3Config settings = Configure(url, environment);
        settings.HttpClientFactory = http;
        if (url.Credentials == BucketUrl.MachineCredentials)
        {
            _failures = new(url, "this machine's AWS credentials");
            _client = new(settings);
        }
        else
        {
            _credentials = new(url.Credentials, environment, time);
            _failures = new(url, _credentials.Source);
            _client = new(_credentials, settings);
        }
    }

    public string Location => _url.ToString();

    public async Task<PutOutcome> PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        if (await FindAsync(name, cancellation) is { } found)
        {
            return await CompareAsync(name, found, content, cancellation);
        }

        bool isStored = await RequestAsync(
            name,
            content.Length,
            async token =>
            {
                using Stream bytes = Open(content);
                var request = new PutObjectRequest
                {
                    BucketName = _url.Bucket,
                    Key = KeyOf(name),
                    InputStream = bytes,
                    IfNoneMatch = "*",
                    UseChunkEncoding = false,
                    ContentType = "application/octet-stream",
                };
                try
                {
                    await _client.PutObjectAsync(request, token);
                    return true;
                }
                catch (AmazonS3Exception conflict)
                    when (conflict.StatusCode is HttpStatusCode.PreconditionFailed or HttpStatusCode.Conflict)
                {
                    return false;
                }
            },
            cancellation
        );
        return isStored ? PutOutcome.Stored
            : await FindAsync(name, cancellation) is { } length
                ? await CompareAsync(name, length, content, cancellation)
            : throw new ArchiveException(ArchiveError.Slow, $"Another process is writing {name}.") { Object = name };
    }

    public Task<ReadOnlyMemory<byte>> ReadAsync(string name, long offset, int count, CancellationToken cancellation) =>
        count == 0
            ? Task.FromResult(ReadOnlyMemory<byte>.Empty)
            : RequestAsync(
                name,
                count,
                async token =>
                {
                    var request = new GetObjectRequest
                    {
                        BucketName = _url.Bucket,
                        Key = KeyOf(name),
                        ByteRange = new ByteRange(offset, offset + count - 1),
                    };
                    try
                    {
                        using GetObjectResponse response = await _client.GetObjectAsync(request, token);
                        return await ReadAllAsync(name, response, offset, count, token);
                    }
                    catch (AmazonS3Exception exception)
                        when (exception.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
                    {
                        return ReadOnlyMemory<byte>.Empty;
                    }
                    catch (AmazonS3Exception exception) when (IsMissing(exception))
                    {
                        throw ArchiveException.NotFound(Location, name, exception);
                    }
                },
                cancellation
            );

    public Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation) =>
        RequestAsync(
            prefix,
            bytes: 0,
            async token =>
            {
                var request = new ListObjectsV2Request
                {
                    BucketName = _url.Bucket,
                    Prefix = KeyOf(prefix),
                    StartAfter = after.Length == 0 ? null : KeyOf(after),
                };
                ListObjectsV2Response response = await _client.ListObjectsV2Async(request, token);
                int skip = KeyOf("").Length;
                StoredObject[] found =
                [
                    .. (response.S3Objects ?? []).Select(each => new StoredObject(each.Key[skip..], each.Size ?? 0)),
                ];
                return new ObjectPage(found, response.IsTruncated != true);
            },
            cancellation
        );

    public Task DeleteAsync(string name, CancellationToken cancellation) =>
        RequestAsync(
            name,
            bytes: 0,
            async token =>
            {
                var request = new DeleteObjectRequest { BucketName = _url.Bucket, Key = KeyOf(name) };
                try
                {
                    await _client.DeleteObjectAsync(request, token);
                }
                catch (AmazonS3Exception exception) when (IsMissing(exception))
                {
                    // The object is already gone.
                }

                return true;
            },
            cancellation
        );

    public void Dispose() => _client.Dispose();

    private static AmazonS3Config Configure(BucketUrl url, Func<string, string?> environment)
    {
        string? region = url.Region ?? environment("AWS_REGION") ?? environment("AWS_DEFAULT_REGION");
        var settings = new AmazonS3Config
        {
            // Otherwise, if the environment selects the mode "auto", the SDK queries a metadata service for the region.
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            IgnoreConfiguredEndpointUrls = true,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            MaxErrorRetry = 2,
        };
        if (url.Endpoint is { } endpoint)
        {
            settings.ServiceURL = endpoint;
            settings.AuthenticationRegion = region ?? AnyRegion;
            settings.ForcePathStyle = true;
        }
        else if (region is not null)
        {
            settings.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }
        else
        {
            throw new ArchiveException(
                ArchiveError.Refused,
                $"No region is configured for {url}. Add a region, as in {url}?region=eu-central-1, or an endpoint."
            );
        }

        return settings;
    }

    private static bool IsMissing(AmazonS3Exception exception) =>
        exception.StatusCode == HttpStatusCode.NotFound && exception.ErrorCode != "NoSuchBucket";

    private static MemoryStream Open(ReadOnlyMemory<byte> content) =>
        MemoryMarshal.TryGetArray(content, out ArraySegment<byte> array)
            ? new MemoryStream(array.Array!, array.Offset, array.Count, writable: false)
            : new MemoryStream(content.ToArray(), writable: false);

    private static async Task<ReadOnlyMemory<byte>> ReadAllAsync(
        string name,
        GetObjectResponse response,
        long offset,
        int count,
        CancellationToken cancellation
    )
    {
        if (offset > 0 && response.HttpStatusCode != HttpStatusCode.PartialContent)
        {
            throw new ArchiveException(
                ArchiveError.Failed,
                "The storage service doesn't support range requests, which the archive requires."
            )
            {
                Object = name,
            };
        }

        byte[] bytes = new byte[(int)Math.Clamp(response.ContentLength, 0, count)];
        await response.ResponseStream.ReadExactlyAsync(bytes, cancellation);
        return bytes;
    }

    private string KeyOf(string name) => _url.Prefix.Length == 0 ? name : $"{_url.Prefix}/{name}";

    // Returns the object's length, or null if the object doesn't exist. A HEAD response has no error body, so after any
    // other error we send a list request, whose response includes the error code.
    private Task<long?> FindAsync(string name, CancellationToken cancellation) =>
        RequestAsync<long?>(
            name,
            bytes: 0,
            async token =>
            {
                try
                {
                    GetObjectMetadataResponse found = await _client.GetObjectMetadataAsync(
                        _url.Bucket,
                        KeyOf(name),
                        token
                    );
                    return found.ContentLength;
                }
                catch (AmazonS3Exception exception) when (exception.StatusCode == HttpStatusCode.NotFound)
                {
                    return null;
                }
                catch (AmazonS3Exception)
                {
                    var request = new ListObjectsV2Request
                    {
                        BucketName = _url.Bucket,
                        Prefix = KeyOf(name),
                        MaxKeys = 1,
                    };
                    ListObjectsV2Response response = await _client.ListObjectsV2Async(request, token);
                    return response.S3Objects?.FirstOrDefault(each => each.Key == KeyOf(name))?.Size;
                }
            },
            cancellation
        );

    private async Task<PutOutcome> CompareAsync(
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

    private async Task<T> RequestAsync<T>(
        string name,
        int bytes,
        Func<CancellationToken, Task<T>> send,
        CancellationToken cancellation
    )
    {
        TimeSpan timeout = BaseTimeout + TimeSpan.FromSeconds(bytes / BytesPerSecondLeast);
        using var timeoutSource = new CancellationTokenSource(timeout, _time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeoutSource.Token, cancellation);
        try
        {
            _credentials?.Check();
            return await send(linked.Token);
        }
        catch (Exception exception)
            when (timeoutSource.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw _failures.TooSlow(name, timeout, exception);
        }
        catch (Exception exception) when (exception is not ArchiveException && !cancellation.IsCancellationRequested)
        {
            ArchiveException explained = _failures.Explain(name, exception);
            if (explained.Error == ArchiveError.Refused)
            {
                _credentials?.Invalidate();
            }

            throw explained;
        }
    }
}
