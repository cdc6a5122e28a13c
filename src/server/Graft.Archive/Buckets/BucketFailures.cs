using System.Net;
using Amazon.Runtime;
using HttpErrorResponseException = Amazon.Runtime.Internal.HttpErrorResponseException;

namespace Graft.Archive;

/// <summary>Translates a failed bucket request into an error with a remedy.</summary>
/// <param name="url">The archive's location.</param>
/// <param name="credentials">Describes where the credentials come from, for error messages.</param>
internal sealed class BucketFailures(BucketUrl url, string credentials)
{
    private static readonly string[] InvalidCredentialCodes =
    [
        "InvalidAccessKeyId",
        "SignatureDoesNotMatch",
        "InvalidSecurity",
    ];

    private static readonly string[] ExpiredCredentialCodes =
    [
        "ExpiredToken",
        "ExpiredTokenException",
        "InvalidToken",
        "TokenRefreshRequired",
        "RequestExpired",
    ];

    private static readonly string[] ThrottlingCodes =
    [
        "SlowDown",
        "RequestTimeout",
        "ServiceUnavailable",
        "TooManyRequests",
    ];

    private static readonly string[] QuotaCodes =
    [
        "QuotaExceeded",
        "InsufficientStorage",
        "XMinioStorageFull",
        "XMinioAdminBucketQuotaExceeded",
    ];

    private static readonly string[] WrongRegionCodes =
    [
        "PermanentRedirect",
        "AuthorizationHeaderMalformed",
        "IllegalLocationConstraintException",
    ];

    /// <summary>Names the service at the start of an error message.</summary>
    internal string Host => url.Endpoint ?? $"The storage service for {url}";

    /// <summary>Returns the service's own explanation of an error.</summary>
    internal static ErrorResponse Describe(AmazonServiceException response) =>
        new((int)response.StatusCode, response.ErrorCode, response.Message);

    /// <summary>Whether a service rejected a request because the bucket must be named in the host name.</summary>
    internal static bool NeedsVirtualHost(AmazonServiceException response) =>
        response.ErrorCode is "SecondLevelDomainForbidden" or "PathStyleDomainForbidden" or "VirtualHostDomainRequired"
        || (
            (int)response.StatusCode is >= 300 and < 500
            && response.Message.Replace('-', ' ').Contains("virtual host", StringComparison.OrdinalIgnoreCase)
        );

    /// <summary>Whether a service may have rejected a request because of a header that it doesn't support.</summary>
    internal static bool IsUnsupported(AmazonServiceException response) =>
        response.StatusCode == HttpStatusCode.NotImplemented
        || response.ErrorCode
            is "NotImplemented"
                or "NotSupported"
                or "UnsupportedHeader"
                or "UnsupportedOperation"
                or "InvalidArgument"
                or "InvalidRequest";

    /// <summary>Whether a delete request failed because of a retention rule, with a status other than 403.</summary>
    internal static bool IsRetained(AmazonServiceException response) =>
        response.StatusCode is HttpStatusCode.MethodNotAllowed or HttpStatusCode.Conflict or HttpStatusCode.Locked
        || response.ErrorCode is "InvalidRequest" or "ObjectLocked";

    internal ArchiveException Explain(string name, Exception exception)
    {
        // The SDK wraps exceptions thrown by BucketCredentials, so look for an inner ArchiveException.
        for (Exception? inner = exception; inner is not null; inner = inner.InnerException)
        {
            if (inner is ArchiveException ours)
            {
                return ours;
            }
        }

        if (exception is not AmazonServiceException { StatusCode: not 0 } response)
        {
            return ServiceErrors.Unreachable(Host, name, exception);
        }

        (ArchiveError error, string advice) = OfResponse(name, response);
        return ServiceErrors.Of(error, advice + EndpointHint(response), Describe(response), name, exception);
    }

    // The body of a redirect doesn't name the bucket's region, but this header does (HeadBucket).
    private static string RegionOf(AmazonServiceException response) =>
        response.InnerException is HttpErrorResponseException { Response: { } http }
        && http.GetHeaderValue("x-amz-bucket-region") is { Length: > 0 } region
            ? region
            : "…";

    // If the endpoint already selects the bucket, the service takes the bucket's name in a listing for an object's key.
    // The other requests handle NoSuchKey themselves.
    private string EndpointHint(AmazonServiceException response) =>
        url.Endpoint is { } endpoint
        && (int)response.StatusCode < 500
        && (
            response.ErrorCode == "NoSuchKey"
            || new Uri(endpoint).AbsolutePath.TrimEnd('/').EndsWith($"/{url.Bucket}", StringComparison.Ordinal)
        )
            ? " The endpoint appears to include the bucket's name. Remove the name from the endpoint."
            : "";

    private (ArchiveError Error, string Advice) OfResponse(string name, AmazonServiceException response)
    {
        string code = response.ErrorCode ?? "";

        // S3 returns this code for the Glacier classes and the archive tiers of Intelligent-Tiering (GetObject).
        if (code == "InvalidObjectState")
        {
            return (
                ArchiveError.Unreadable,
                $"{name} is in cold storage, such as S3 Glacier. Retrieve it, and exclude {url} from the lifecycle "
                    + "rules that move objects there."
            );
        }

        if (InvalidCredentialCodes.Contains(code, StringComparer.Ordinal))
        {
            // Some servers also return these codes for expired credentials.
            return (
                ArchiveError.Refused,
                $"{Host} rejected the credentials as invalid or expired. Check {credentials}."
            );
        }

        if (ExpiredCredentialCodes.Contains(code, StringComparer.Ordinal))
        {
            return (ArchiveError.Refused, $"The credentials for {url} have expired. Renew {credentials}.");
        }

        if (NeedsVirtualHost(response))
        {
            return (
                ArchiveError.Failed,
                $"{Host} requires virtual-hosted URLs. Use a host name as the endpoint, and add addressing=virtual to "
                    + "the archive URL."
            );
        }

        if (code == "RequestTimeTooSkewed")
        {
            return (ArchiveError.Refused, $"{Host} reports that this machine's clock is wrong. Synchronize the clock.");
        }

        if (code == "NoSuchBucket")
        {
            return (
                ArchiveError.Away,
                $"{Host} has no bucket named '{url.Bucket}'. Create the bucket or correct the name."
            );
        }

        if (
            WrongRegionCodes.Contains(code, StringComparer.Ordinal)
            || response.StatusCode == HttpStatusCode.MovedPermanently
        )
        {
            return (
                ArchiveError.Refused,
                $"The bucket '{url.Bucket}' is in a different region. Set the correct region in the archive URL "
                    + $"with region={RegionOf(response)}."
            );
        }

        if (
            QuotaCodes.Contains(code, StringComparer.Ordinal)
            || response.StatusCode == HttpStatusCode.InsufficientStorage
        )
        {
            return (
                ArchiveError.Full,
                $"{url} is out of storage space. Increase the quota or delete unneeded objects."
            );
        }

        if (
            ThrottlingCodes.Contains(code, StringComparer.Ordinal)
            || response.StatusCode
                is HttpStatusCode.ServiceUnavailable
                    or HttpStatusCode.TooManyRequests
                    or HttpStatusCode.GatewayTimeout
                    or HttpStatusCode.RequestTimeout
        )
        {
            return (ArchiveError.Slow, $"{Host} is overloaded or is throttling requests.");
        }

        return response.StatusCode is HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized
            ? (
                ArchiveError.Refused,
                "Access denied. The credentials must have permission to list, read, write and delete "
                    + $"objects in {url}"
                    + (
                        url.Encryption is null or "AES256"
                            ? ". If the bucket's policy requires SSE-KMS, add kms-key=… to the archive URL."
                            : ", and to use the KMS key."
                    )
            )
            : (ArchiveError.Failed, $"{Host} returned an error.");
    }
}
