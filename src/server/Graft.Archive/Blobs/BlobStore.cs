using Azure;
using Azure.Core.Pipeline;
using Azure.Storage;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;

namespace Graft.Archive;

/// <summary>An archive in a container of Azure Blob Storage, accessed through the Azure SDK.</summary>
/// <remarks>
/// <para>
/// The comments cite operations of the Blob service's REST API (https://learn.microsoft.com/rest/api/storageservices).
/// </para>
/// <para>
/// Accounts with a hierarchical namespace are refused, because they list directories, and sort '/' before all other
/// characters. A listing that starts after a name could then omit objects. Get Account Information reports the
/// namespace, but an identity needs the permission <c>getInfo/action</c> for it, which the Storage Blob Data roles
/// lack. So we also check each listing for the <c>ResourceType</c> element, which only such accounts return (List
/// Blobs).
/// </para>
/// </remarks>
internal sealed class BlobStore : RemoteStore
{
    private const int PageSize = 1000;

    private readonly ContainerUrl _url;
    private readonly ContainerClients _clients;
    private readonly BlobFailures _failures;
    private volatile bool _hasRequestedAccount;
    private volatile bool _isKnownFlat;

    /// <summary>Creates the store without contacting the container.</summary>
    /// <param name="url">The container's URL.</param>
    /// <param name="environment">Returns the value of an environment variable.</param>
    /// <param name="time">The clock.</param>
    /// <param name="transport">Sends all requests, including those for tokens. Null for the SDK's default.</param>
    /// <exception cref="ArchiveException">The endpoint is unusable.</exception>
    internal BlobStore(
        ContainerUrl url,
        Func<string, string?> environment,
        TimeProvider time,
        HttpPipelineTransport? transport = null
    )
        : base(time)
    {
        _url = url;
        _clients = new(url, environment, time, transport);
        _failures = new(url, _clients);
    }

    public override string Location => _url.ToString();

    protected override string Host =>
        _url.Credentials == ArchiveUrl.MachineCredentials ? $"{_clients.Host} or the identity service" : _clients.Host;

    public override async Task<PutOutcome> PutAsync(
        string name,
        ReadOnlyMemory<byte> content,
        CancellationToken cancellation
    )
    {
        ErrorResponse? conflict = await RequestAsync(
            name,
            content.Length,
            token => TryPutAsync(name, content, token),
            cancellation
        );
        if (!_isKnownFlat)
        {
            // The listing of an empty container reveals nothing about the namespace, but this one has a blob.
            await ListAsync(name, "", cancellation);
        }

        return conflict is null
            ? PutOutcome.Stored
            : await ResolveConflictAsync(name, content, conflict.Value, cancellation);
    }

    public override async Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation)
    {
        // StartFrom is inclusive, is defined only within the prefix, and is ignored by some emulators.
        var options = new GetBlobsOptions
        {
            Prefix = KeyOf(prefix),
            StartFrom = after.Length > 0 && after.StartsWith(prefix, StringComparison.Ordinal) ? KeyOf(after) : null,
        };
        int skip = KeyOf("").Length;

        // A page can be empty although more blobs follow. Only an empty NextMarker ends a listing (List Blobs).
        var markers = new HashSet<string>(StringComparer.Ordinal);
        string? marker = null;
        while (true)
        {
            Page<BlobItem> page = await RequestAsync(
                prefix,
                bytes: 0,
                token => GetPageAsync(options, marker, token),
                cancellation
            );
            StoredObject[] found =
            [
                .. page
                    .Values.Select(each => new StoredObject(each.Name[skip..], each.Properties.ContentLength!.Value)
                    {
                        Version = each.Properties.ETag?.ToString(),
                        IsCold = each.Properties.AccessTier == AccessTier.Archive,
                    })
                    .Where(each => string.CompareOrdinal(each.Name, after) > 0),
            ];
            marker = page.ContinuationToken;
            if (found.Length > 0 || string.IsNullOrEmpty(marker))
            {
                return new ObjectPage(found, IsLast: string.IsNullOrEmpty(marker));
            }

            if (!markers.Add(marker))
            {
                throw ArchiveException.IncompleteListing(Location);
            }
        }
    }

    public override Task DeleteAsync(string name, CancellationToken cancellation) =>
        RequestAsync(
            name,
            bytes: 0,
            async token =>
            {
                try
                {
                    (await BlobOf(name).DeleteAsync(cancellationToken: token)).Dispose();
                }
                catch (RequestFailedException exception) when (BlobFailures.IsMissing(exception))
                {
                    // The blob is already gone.
                }
                catch (RequestFailedException exception) when (BlobFailures.IsRetained(exception))
                {
                    string advice = $"{Location} doesn't allow deleting {name}.";
                    throw ServiceErrors.Of(
                        ArchiveError.Refused,
                        advice,
                        BlobFailures.Describe(exception),
                        name,
                        exception
                    );
                }

                return true;
            },
            cancellation
        );

    // The SDK's clients share one HTTP client, and own no resources.
    public override void Dispose() { }

    protected override async Task<RangeResponse?> GetAsync(
        string name,
        long offset,
        int count,
        CancellationToken cancellation
    )
    {
        try
        {
            Response<BlobDownloadStreamingResult> response = await BlobOf(name)
                .DownloadStreamingAsync(new BlobDownloadOptions { Range = new(offset, count) }, cancellation);
            BlobDownloadStreamingResult blob = response.Value;

            // For a range that starts exactly at the end, Azurite responds with an empty body instead of status 416.
            if (blob.Details.ContentRange?.EndsWith($"/{offset}", StringComparison.Ordinal) == true)
            {
                blob.Dispose();
                return null;
            }

            Response http = response.GetRawResponse();
            return new(
                blob.Content,
                http.Status == 206,
                blob.Details.ContentRange,
                http.Headers.ContentLengthLong ?? -1,
                blob
            );
        }
        catch (RequestFailedException exception) when (exception.Status == 416)
        {
            return null;
        }
        catch (RequestFailedException exception) when (BlobFailures.IsMissing(exception))
        {
            throw ArchiveException.NotFound(Location, name, exception);
        }
    }

    protected override Task<long?> FindAsync(string name, CancellationToken cancellation) =>
        RequestAsync<long?>(
            name,
            bytes: 0,
            async token =>
            {
                try
                {
                    return (await BlobOf(name).GetPropertiesAsync(cancellationToken: token)).Value.ContentLength;
                }
                catch (RequestFailedException exception) when (BlobFailures.IsMissing(exception))
                {
                    return null;
                }
            },
            cancellation
        );

    protected override async Task<T> SendAsync<T>(Func<CancellationToken, Task<T>> send, CancellationToken cancellation)
    {
        if (!_hasRequestedAccount)
        {
            try
            {
                AccountInfo account = await _clients.Get().GetAccountInfoAsync(cancellation);
                _isKnownFlat = account.IsHierarchicalNamespaceEnabled ? throw _failures.Hierarchical() : true;
            }
            catch (RequestFailedException exception) when (exception.Status == 403)
            {
                // If the credentials are at fault, the request below reports that.
            }
        }

        T result = await send(cancellation);
        _hasRequestedAccount = true;
        return result;
    }

    protected override ArchiveException Explain(string name, Exception exception)
    {
        ArchiveException explained = _failures.Explain(name, exception);
        if (explained.Error == ArchiveError.Refused)
        {
            _clients.Invalidate();
        }

        return explained;
    }

    // Returns null if the blob was stored, or the response that reports a conflict.
    private async Task<ErrorResponse?> TryPutAsync(
        string name,
        ReadOnlyMemory<byte> content,
        CancellationToken cancellation
    )
    {
        using Stream bytes = Open(content);
        var options = new BlobUploadOptions
        {
            Conditions = new() { IfNoneMatch = ETag.All },

            // A single Put Blob, so that an interrupted upload leaves no uncommitted blocks.
            TransferOptions = new() { InitialTransferSize = int.MaxValue },
            TransferValidation = new() { ChecksumAlgorithm = StorageChecksumAlgorithm.MD5 },
        };
        try
        {
            await BlobOf(name).UploadAsync(bytes, options, cancellation);
            return null;
        }
        catch (RequestFailedException exception) when (BlobFailures.IsExisting(exception))
        {
            return BlobFailures.Describe(exception);
        }
    }

    private async Task<Page<BlobItem>> GetPageAsync(
        GetBlobsOptions options,
        string? marker,
        CancellationToken cancellation
    )
    {
        Page<BlobItem> page = await _clients
            .Get()
            .GetBlobsAsync(options, cancellation)
            .AsPages(marker, PageSize)
            .FirstAsync(cancellation);

        // The SDK exposes neither ResourceType nor the absence of NextMarker. Names can't match, as XML escapes '<'.
        ReadOnlySpan<byte> xml = page.GetRawResponse().Content.ToMemory().Span;
        if (xml.IndexOf("<ResourceType>"u8) >= 0)
        {
            _isKnownFlat = false;
            throw _failures.Hierarchical();
        }

        if (xml.IndexOf("<NextMarker"u8) < 0 || page.Values.Any(static each => each.Properties?.ContentLength is null))
        {
            throw ArchiveException.IncompleteListing(Location);
        }

        if (page.Values.Count > 0)
        {
            _isKnownFlat = true;
        }

        return page;
    }

    private BlockBlobClient BlobOf(string name) => _clients.Get().GetBlockBlobClient(KeyOf(name));

    private string KeyOf(string name) => _url.Prefix.Length == 0 ? name : $"{_url.Prefix}/{name}";
}
