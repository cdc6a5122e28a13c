using System.Net;
using System.Security.Cryptography;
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
/// exists. If a server rejects the header, we stop sending it. If two writers race, such servers keep the later object.
/// </para>
/// <para>
/// Put requests also carry <c>Content-MD5</c>. Object Lock requires either that header or one of the newer
/// <c>x-amz-checksum</c> headers, which many S3-compatible servers reject.
/// </para>
/// </remarks>
internal sealed class BucketStore : RemoteStore
{
    private const string AnyRegion = "us-east-1";

    private readonly BucketUrl _url;
    private readonly BucketCredentials? _credentials;
    private readonly BucketFailures _failures;
    private readonly RoleCredentials? _role;
    private readonly AmazonS3Client _configured;

    // Replaces _configured if the server rejects path-style URLs. Null if the addressing style is fixed.
    private readonly AmazonS3Client? _virtualHosted;
#pragma warning disable CA2213 // One of the two clients above.
    private volatile AmazonS3Client _client;
#pragma warning restore CA2213
    private volatile bool _lacksConditionalWrites;

    /// <summary>Creates the store without contacting the bucket.</summary>
    /// <param name="url">The bucket's URL.</param>
    /// <param name="environment">Returns the value of an environment variable.</param>
    /// <param name="time">The clock.</param>
    /// <param name="http">Creates the HTTP client, or null for the SDK's default.</param>
    /// <exception cref="ArchiveException">Neither a region nor a valid endpoint is configured.</exception>
    internal BucketStore(
        BucketUrl url,
        Func<string, string?> environment,
        TimeProvider time,
        HttpClientFactory? http = null
    )
        : base(time)
    {
        _url = url = BucketEndpoint.Resolve(url, environment);
        AWSCredentials credentials;
        if (url.Credentials == ArchiveUrl.MachineCredentials)
        {
            credentials = _role = new(url.Region, environment, http);
            _failures = new(url, "this machine's AWS credentials");
        }
        else
        {
            credentials = _credentials = new(url.Credentials, environment, time);
            _failures = new(url, _credentials.Source);
        }

        _client = _configured = new(credentials, Configure(url, environment, http));
        if (url is { Endpoint: not null, IsVirtualHosted: null })
        {
            _virtualHosted = new(credentials, Configure(url with { IsVirtualHosted = true }, environment, http));
        }
    }

    public override string Location => _url.ToString();

    protected override string Host => _failures.Host;

    public override async Task<PutOutcome> PutAsync(
        string name,
        ReadOnlyMemory<byte> content,
        CancellationToken cancellation
    )
    {
        if (await FindAsync(name, cancellation) is { } found)
        {
            return await CompareAsync(name, found, content, cancellation);
        }

        ErrorResponse? conflict = await RequestAsync(
            name,
            content.Length,
            async token =>
            {
                bool isConditional = !_lacksConditionalWrites;
                try
                {
                    return await TryPutAsync(name, content, isConditional, token);
                }
                catch (AmazonS3Exception exception) when (isConditional && BucketFailures.IsUnsupported(exception))
                {
                    // Only a successful retry shows that the condition was the cause.
                    ErrorResponse? retried = await TryPutAsync(name, content, isConditional: false, token);
                    _lacksConditionalWrites = true;
                    return retried;
                }
            },
            cancellation
        );
        return conflict is null
            ? PutOutcome.Stored
            : await ResolveConflictAsync(name, content, conflict.Value, cancellation);
    }

    public override async Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation)
    {
        var request = new ListObjectsV2Request
        {
            BucketName = _url.Bucket,
            Prefix = KeyOf(prefix),
            StartAfter = after.Length == 0 ? null : KeyOf(after),
        };

        // A page can be empty although more objects follow, for example after many delete markers. Only the
        // continuation token leads past such a page.
        var tokens = new HashSet<string>(StringComparer.Ordinal);
        while (true)
        {
            ListObjectsV2Response response = await RequestAsync(
                prefix,
                bytes: 0,
                token => _client.ListObjectsV2Async(request, token),
                cancellation
            );
            int skip = KeyOf("").Length;
            StoredObject[] found =
            [
                .. (response.S3Objects ?? []).Select(each => new StoredObject(each.Key[skip..], each.Size ?? 0)
                {
                    Version = each.ETag,
                    IsCold = each.StorageClass?.Value is "GLACIER" or "DEEP_ARCHIVE",
                }),
            ];

            // Any other XML document, such as a proxy's error page, is parsed as a listing without these fields.
            if (response.IsTruncated is not { } isTruncated || response.KeyCount > found.Length)
            {
                throw ArchiveException.IncompleteListing(Location);
            }

            if (found.Length > 0 || !isTruncated)
            {
                return new ObjectPage(found, !isTruncated);
            }

            request.ContinuationToken =
                response.NextContinuationToken is { Length: > 0 } next && tokens.Add(next)
                    ? next
                    : throw ArchiveException.IncompleteListing(Location);
        }
    }

    public override Task DeleteAsync(string name, CancellationToken cancellation) =>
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
                catch (AmazonS3Exception exception) when (BucketFailures.IsRetained(exception))
                {
                    throw new ArchiveException(
                        ArchiveError.Refused,
                        $"{Location} doesn't allow deleting {name}. {BucketFailures.Describe(exception)}",
                        exception
                    );
                }

                return true;
            },
            cancellation
        );

    public override void Dispose()
    {
        _configured.Dispose();
        _virtualHosted?.Dispose();
        _role?.Dispose();
    }

    protected override async Task<RangeResponse?> GetAsync(
        string name,
        long offset,
        int count,
        CancellationToken cancellation
    )
    {
        var request = new GetObjectRequest
        {
            BucketName = _url.Bucket,
            Key = KeyOf(name),
            ByteRange = new(offset, offset + count - 1),
        };
        try
        {
            GetObjectResponse response = await _client.GetObjectAsync(request, cancellation);
            bool isPartial = response.HttpStatusCode == HttpStatusCode.PartialContent;
            return new(response.ResponseStream, isPartial, response.ContentRange, response.ContentLength, response);
        }
        catch (AmazonS3Exception exception) when (exception.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            return null;
        }
        catch (AmazonS3Exception exception) when (IsMissing(exception))
        {
            throw ArchiveException.NotFound(Location, name, exception);
        }
    }

    // A HEAD response has no error body, so after any error other than 404 we send a list request, whose response
    // includes the error code.
    protected override Task<long?> FindAsync(string name, CancellationToken cancellation) =>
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

    protected override async Task<T> SendAsync<T>(Func<CancellationToken, Task<T>> send, CancellationToken cancellation)
    {
        _credentials?.Check();
        if (_role is not null)
        {
            await _role.GetCredentialsAsync().WaitAsync(cancellation);
        }

        bool canSwitch = _client != _virtualHosted;
        try
        {
            return await send(cancellation);
        }
        catch (AmazonS3Exception exception)
            when (canSwitch && _virtualHosted is not null && BucketFailures.NeedsVirtualHost(exception))
        {
            _client = _virtualHosted;
            return await send(cancellation);
        }
    }

    protected override ArchiveException Explain(string name, Exception exception)
    {
        ArchiveException explained = _failures.Explain(name, exception);
        if (explained.Error == ArchiveError.Refused)
        {
            _credentials?.Invalidate();
        }

        return explained;
    }

    private static AmazonS3Config Configure(BucketUrl url, Func<string, string?> environment, HttpClientFactory? http)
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
            ForcePathStyle = !(url.IsVirtualHosted ?? url.Endpoint is null),
            HttpClientFactory = http,
        };
        if (url.Endpoint is { } endpoint)
        {
            settings.ServiceURL = endpoint;
            settings.AuthenticationRegion = region ?? AnyRegion;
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

    // Returns null if the object was stored, or the response that reports a conflict.
    private async Task<ErrorResponse?> TryPutAsync(
        string name,
        ReadOnlyMemory<byte> content,
        bool isConditional,
        CancellationToken cancellation
    )
    {
        using Stream bytes = Open(content);
        var request = new PutObjectRequest
        {
            BucketName = _url.Bucket,
            Key = KeyOf(name),
            InputStream = bytes,
            IfNoneMatch = isConditional ? "*" : null,
#pragma warning disable CA5351 // The protocol prescribes MD5, which only detects transmission errors here.
            MD5Digest = Convert.ToBase64String(MD5.HashData(content.Span)),
#pragma warning restore CA5351
            UseChunkEncoding = false,
            ContentType = "application/octet-stream",
            ServerSideEncryptionMethod = _url.Encryption is { } method ? new ServerSideEncryptionMethod(method) : null,
            ServerSideEncryptionKeyManagementServiceKeyId = _url.KmsKey,
        };
        try
        {
            await _client.PutObjectAsync(request, cancellation);
            return null;
        }
        catch (AmazonS3Exception conflict)
            when (conflict.StatusCode is HttpStatusCode.PreconditionFailed or HttpStatusCode.Conflict)
        {
            return BucketFailures.Describe(conflict);
        }
    }

    private string KeyOf(string name) => _url.Prefix.Length == 0 ? name : $"{_url.Prefix}/{name}";
}
