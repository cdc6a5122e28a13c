using System.Net;
using Amazon.Runtime;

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

        // S3 returns this code for the Glacier classes and the archive tiers of Intelligent-Tiering (GetObject).
        if (exception is AmazonServiceException { ErrorCode: "InvalidObjectState" })
        {
            string advice =
                $"{name} is in cold storage, such as S3 Glacier. Retrieve it, and exclude {url} from the lifecycle "
                + "rules that move objects there.";
            return new(ArchiveError.Unreadable, advice, exception) { Object = name };
        }

        (ArchiveError error, string message) = exception is AmazonServiceException { StatusCode: not 0 } response
            ? OfResponse(response)
            : (ArchiveError.Away, $"{Host} is unreachable. Check the network and the endpoint. {Root(exception)}");
        return new(error, message, exception) { Object = name, IsTemporaryResponse = error == ArchiveError.Slow };
    }

    internal ArchiveException TooSlow(string name, TimeSpan timeout, Exception exception) =>
        new(
            ArchiveError.Slow,
            $"{Host} did not respond within {timeout.TotalSeconds:0} s. Check the network.",
            exception
        )
        {
            Object = name,
        };

    private string Host => url.Endpoint ?? $"The storage service for {url}";

    private (ArchiveError Error, string Message) OfResponse(AmazonServiceException response)
    {
        string code = response.ErrorCode ?? "";
        string status = $"({(int)response.StatusCode} {code})";
        if (InvalidCredentialCodes.Contains(code, StringComparer.Ordinal))
        {
            // Some servers also return these codes for expired credentials.
            return (
                ArchiveError.Refused,
                $"{Host} rejected the credentials as invalid or expired. Check {credentials}. {status}"
            );
        }

        if (ExpiredCredentialCodes.Contains(code, StringComparer.Ordinal))
        {
            return (ArchiveError.Refused, $"The credentials for {url} have expired. Renew {credentials}. {status}");
        }

        if (NeedsVirtualHost(response))
        {
            return (
                ArchiveError.Failed,
                $"{Host} requires virtual-hosted URLs. Use a host name as the endpoint, and add addressing=virtual to "
                    + $"the archive URL. {status}"
            );
        }

        if (code == "RequestTimeTooSkewed")
        {
            return (
                ArchiveError.Refused,
                $"{Host} reports that this machine's clock is wrong. Synchronize the clock. {status}"
            );
        }

        if (code == "NoSuchBucket")
        {
            return (
                ArchiveError.Away,
                $"{Host} has no bucket named '{url.Bucket}'. Create the bucket or correct the name. {status}"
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
                    + $"with region=…. {status}"
            );
        }

        if (
            QuotaCodes.Contains(code, StringComparer.Ordinal)
            || response.StatusCode == HttpStatusCode.InsufficientStorage
        )
        {
            return (
                ArchiveError.Full,
                $"{url} is out of storage space. Increase the quota or delete unneeded objects. {status}"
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
            return (ArchiveError.Slow, $"{Host} is overloaded or is throttling requests. {status}");
        }

        return response.StatusCode is HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized
            ? (
                ArchiveError.Refused,
                "Access denied. The credentials must have permission to list, read, write and delete "
                    + $"objects in {url}"
                    + (
                        url.Encryption is null or "AES256"
                            ? ". If the bucket's policy requires SSE-KMS, add kms-key=… to the archive URL. "
                            : ", and to use the KMS key. "
                    )
                    + status
            )
            : (ArchiveError.Failed, $"{Host} returned an error. {response.Message} {status}");
    }

    private static string Root(Exception exception)
    {
        while (exception.InnerException is { } inner)
        {
            exception = inner;
        }

        return exception.Message;
    }
}
