using Azure;
using Azure.Core;
using Azure.Core.Pipeline;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;

namespace Graft.Archive;

/// <summary>
/// Provides the SDK's client for a container. A secret is reloaded every minute, so a secret in a file can be rotated
/// without a restart.
/// </summary>
internal sealed class ContainerClients
{
    // The first version for which the SDK sends StartFrom. The latest one reaches some regions only later.
    private const BlobClientOptions.ServiceVersion Version = BlobClientOptions.ServiceVersion.V2026_02_06;
    private const string VersionText = "2026-02-06";

    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly ContainerUrl _url;
    private readonly Uri _container;
    private readonly Func<string, string?> _environment;
    private readonly TimeProvider _time;
    private readonly HttpPipelineTransport? _transport;
    private volatile BlobContainerClient? _client;
    private volatile BlobSecret? _secret;
    private long? _loadedAt;

    /// <exception cref="ArchiveException">The endpoint is unusable.</exception>
    internal ContainerClients(
        ContainerUrl url,
        Func<string, string?> environment,
        TimeProvider time,
        HttpPipelineTransport? transport
    )
    {
        (_url, _environment, _time, _transport) = (url, environment, time, transport);
        _container = new(
            $"{url.Endpoint?.TrimEnd('/') ?? $"https://{url.Account}.blob.core.windows.net"}/{url.Container}"
        );

        // The SDK would take a surplus path segment for the container, and store the blobs there.
        var parsed = new BlobUriBuilder(_container);
        if (parsed.BlobContainerName != url.Container || parsed.BlobName.Length > 0)
        {
            throw new ArchiveException(
                ArchiveError.Refused,
                "The endpoint must be the account's Blob service, without the container's name. Expected "
                    + "endpoint=https://HOST, or endpoint=http://IP-ADDRESS:PORT/ACCOUNT for an emulator."
            );
        }
    }

    /// <summary>The service's URL without a path or a secret, for error messages.</summary>
    internal string Host => (_client?.Uri ?? _container).GetLeftPart(UriPartial.Authority);

    /// <summary>Describes where the credentials come from, for error messages.</summary>
    internal string Source => _secret?.Source ?? "the Azure identity of this machine or pod";

    /// <exception cref="ArchiveException">No valid credentials were found.</exception>
    internal BlobContainerClient Get()
    {
        lock (_gate)
        {
            if (_url.Credentials == ArchiveUrl.MachineCredentials)
            {
                return _client ??= new(_container, CreateIdentity(), CreateOptions());
            }

            if (_loadedAt is not { } loadedAt || _time.GetElapsedTime(loadedAt) >= Lifetime)
            {
                BlobSecret secret = BlobSecret.Read(_url.Credentials, _environment);
                _client = secret == _secret ? _client : Create(secret);
                (_secret, _loadedAt) = (secret, _time.GetTimestamp());
            }

            return _client!;
        }
    }

    /// <summary>Makes the next request reload the secret, after a rejection.</summary>
    internal void Invalidate()
    {
        lock (_gate)
        {
            _loadedAt = null;
        }
    }

    private BlobContainerClient Create(BlobSecret secret)
    {
        try
        {
            return secret.Kind switch
            {
                BlobSecretKind.ConnectionString => Connect(secret),
                BlobSecretKind.AccountKey => new(
                    _container,
                    new StorageSharedKeyCredential(_url.Account, secret.Value),
                    CreateOptions()
                ),
                _ when secret.Value.Contains("sig=", StringComparison.Ordinal)
                        && !secret.Value.Contains("://", StringComparison.Ordinal)
                        && !secret.Value.AsSpan().ContainsAny('"', '\'') => WithSas(_container, secret.Value),
                _ => throw secret.Malformed(),
            };
        }
        catch (Exception exception) when (exception is FormatException or ArgumentException)
        {
            // The SDK's message may quote a part of the secret.
            throw secret.Malformed();
        }
    }

    // A connection string that was meant for another application must not move the archive.
    private BlobContainerClient Connect(BlobSecret secret)
    {
        var client = new BlobContainerClient(secret.Value, _url.Container, CreateOptions());
        bool isSame = _url.Endpoint is null
            ? client.AccountName == _url.Account
            : client.Uri.GetLeftPart(UriPartial.Path) == _container.GetLeftPart(UriPartial.Path);
        if (!isSame)
        {
            throw new ArchiveException(
                ArchiveError.Refused,
                $"The connection string in {secret.Source} doesn't refer to {_url.Endpoint ?? _url.Account}. Correct "
                    + "the connection string, or the account and endpoint in the archive URL."
            );
        }

        return client.Uri.Query.Contains("sig=", StringComparison.Ordinal)
            ? WithSas(new(client.Uri.GetLeftPart(UriPartial.Path)), client.Uri.Query)
            : client;
    }

    // Without api-version, which isn't signed, the service runs a request in the token's version and ignores
    // x-ms-version (https://learn.microsoft.com/rest/api/storageservices/versioning-for-the-azure-storage-services).
    // Older versions lack StartFrom, and don't reveal a hierarchical namespace.
    private BlobContainerClient WithSas(Uri container, string token)
    {
        IEnumerable<string> parameters = token
            .TrimStart('?')
            .Split('&')
            .Where(static each => !each.StartsWith("api-version=", StringComparison.Ordinal))
            .Prepend($"api-version={VersionText}");
        return new(container, new AzureSasCredential(string.Join('&', parameters)), CreateOptions());
    }

    // DefaultAzureCredential would also try a developer's logins, and could silently switch to another identity.
    private TokenCredential CreateIdentity()
    {
        string? clientId = Variable("AZURE_CLIENT_ID");
        try
        {
            if (Variable("AZURE_FEDERATED_TOKEN_FILE") is not { } tokenFile)
            {
                ManagedIdentityId id = clientId is null
                    ? ManagedIdentityId.SystemAssigned
                    : ManagedIdentityId.FromUserAssignedClientId(clientId);
                return new ManagedIdentityCredential(Configure(new ManagedIdentityCredentialOptions(id)));
            }

            var options = new WorkloadIdentityCredentialOptions
            {
                TokenFilePath = tokenFile,
                ClientId = Require("AZURE_CLIENT_ID"),
                TenantId = Require("AZURE_TENANT_ID"),
                AuthorityHost = Variable("AZURE_AUTHORITY_HOST") is { } host
                    ? new(host)
                    : AzureAuthorityHosts.AzurePublicCloud,

                // Discovery would contact the public cloud's authority even if the operator has named another.
                DisableInstanceDiscovery = true,
            };
            return new WorkloadIdentityCredential(Configure(options));
        }
        catch (Exception exception) when (exception is FormatException or ArgumentException)
        {
            throw new ArchiveException(
                ArchiveError.Refused,
                $"The Azure identity for the archive is not configured correctly. {exception.Message}",
                exception
            );
        }
    }

    private BlobClientOptions CreateOptions() =>
        Configure(new BlobClientOptions(Version) { EncryptionScope = _url.EncryptionScope });

    private T Configure<T>(T options)
        where T : ClientOptions
    {
        options.Transport = _transport ?? options.Transport;
        options.Diagnostics.IsLoggingEnabled = false;
        options.Diagnostics.IsDistributedTracingEnabled = false;

        // RemoteStore limits each request, and its callers outlast longer outages.
        options.Retry.MaxRetries = 2;
        options.Retry.Delay = TimeSpan.FromMilliseconds(200);
        options.Retry.NetworkTimeout = Timeout.InfiniteTimeSpan;
        return options;
    }

    private string Require(string name) =>
        Variable(name)
        ?? throw new ArchiveException(
            ArchiveError.Refused,
            $"A workload identity requires the environment variable {name}, but it is not set."
        );

    private string? Variable(string name) => _environment(name) is { Length: > 0 } value ? value : null;
}
