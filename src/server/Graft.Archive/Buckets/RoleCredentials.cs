using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.Credentials;
using Amazon.Runtime.SharedInterfaces;
using Amazon.SecurityToken;

namespace Graft.Archive;

/// <summary>
/// The credentials for <c>credentials=machine</c>, in the AWS SDK's order: environment variables, a web identity token,
/// a profile, the container endpoint of ECS or EKS Pod Identity, and the EC2 instance profile.
/// </summary>
/// <remarks>
/// For a web identity, the SDK would load its STS client by reflection, which fails in a trimmed program
/// (<c>AssumeRoleWithWebIdentityCredentials.CreateClient</c>). We create that client, and leave the other sources and
/// the renewal of temporary credentials to the SDK.
/// </remarks>
/// <param name="region">The bucket's region, if the URL has one.</param>
/// <param name="environment">Returns the value of an environment variable.</param>
/// <param name="http">Creates the HTTP client for STS, or null for the SDK's default.</param>
internal sealed class RoleCredentials(string? region, Func<string, string?> environment, HttpClientFactory? http)
    : AWSCredentials,
        IDisposable
{
    private readonly Lock _gate = new();
    private AmazonSecurityTokenServiceClient? _sts;
    private WebIdentity? _webIdentity;

    /// <exception cref="ArchiveException">No credentials could be obtained.</exception>
    public override ImmutableCredentials GetCredentials()
    {
        try
        {
            return Resolve().GetCredentials();
        }
        catch (Exception exception) when (IsExpected(exception))
        {
            throw Explain(exception);
        }
    }

    /// <exception cref="ArchiveException">No credentials could be obtained.</exception>
    public override async Task<ImmutableCredentials> GetCredentialsAsync()
    {
        try
        {
            return await Resolve().GetCredentialsAsync();
        }
        catch (Exception exception) when (IsExpected(exception))
        {
            throw Explain(exception);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _webIdentity?.Dispose();
            _sts?.Dispose();
        }
    }

    private static bool IsExpected(Exception exception) =>
        exception is AmazonClientException or AmazonServiceException or InvalidOperationException or ArgumentException;

    private static ArchiveException Explain(Exception exception)
    {
        const string Failed = "Could not obtain AWS credentials for the archive.";
        string detail = exception.GetBaseException().Message.ReplaceLineEndings(" ").Trim();

        // The SDK wraps the error of the credential service.
        for (Exception? cause = exception; cause is not null; cause = cause.InnerException)
        {
            if (cause is AmazonServiceException response && IsTemporary(response))
            {
                return new(ArchiveError.Slow, $"{Failed} The service is temporarily unavailable. {detail}", exception)
                {
                    IsTemporaryResponse = true,
                };
            }

            if (cause is HttpRequestException or HttpIOException or TimeoutException or OperationCanceledException)
            {
                return new(
                    ArchiveError.Away,
                    $"{Failed} The service is unreachable. Check the network. {detail}",
                    exception
                );
            }
        }

        return new(
            ArchiveError.Refused,
            $"{Failed} Check the IAM role of this machine, task or pod. {detail}",
            exception
        );
    }

    // STS reports throttling and an unreachable identity provider with status 400
    // (https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRoleWithWebIdentity.html).
    private static bool IsTemporary(AmazonServiceException response) =>
        (int)response.StatusCode is >= 500 or 408 or 429
        || response.ErrorCode
            is "IDPCommunicationError"
                or "Throttling"
                or "ThrottlingException"
                or "RequestLimitExceeded";

    private AWSCredentials Resolve()
    {
        if (
            Variable("AWS_ACCESS_KEY_ID") is not null
            || Variable("AWS_WEB_IDENTITY_TOKEN_FILE") is not { } tokenFile
            || Variable("AWS_ROLE_ARN") is not { } role
        )
        {
            return DefaultAWSCredentialsIdentityResolver.GetCredentials();
        }

        lock (_gate)
        {
            _sts ??= new(new AnonymousAWSCredentials(), ConfigureSts());
            return _webIdentity ??= new(
                Path.GetFullPath(tokenFile),
                role,
                Variable("AWS_ROLE_SESSION_NAME") ?? "graft",
                _sts
            );
        }
    }

    private AmazonSecurityTokenServiceConfig ConfigureSts()
    {
        var settings = new AmazonSecurityTokenServiceConfig
        {
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            HttpClientFactory = http,
            MaxErrorRetry = 2,
        };
        if ((Variable("AWS_ENDPOINT_URL_STS") ?? Variable("AWS_ENDPOINT_URL")) is { } endpoint)
        {
            settings.ServiceURL = endpoint;
        }
        else
        {
            settings.RegionEndpoint = RegionEndpoint.GetBySystemName(
                Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION") ?? region ?? "us-east-1"
            );
        }

        return settings;
    }

    private string? Variable(string name) => environment(name) is { Length: > 0 } value ? value : null;

    private sealed class WebIdentity(string tokenFile, string role, string session, ICoreAmazonSTS sts)
        : AssumeRoleWithWebIdentityCredentials(tokenFile, role, session)
    {
        protected override ICoreAmazonSTS CreateClient() => sts;
    }
}
