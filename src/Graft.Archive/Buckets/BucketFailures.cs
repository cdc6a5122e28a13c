using System.Net;
using Amazon.Runtime;

namespace Graft.Archive;

/// <summary>Translates a failed bucket request into an error with a remedy.</summary>
/// <param name="url">The archive's location.</param>
/// <param name="credentials">Describes where the credentials come from, for error messages.</param>
internal sealed class BucketFailures(BucketUrl url, string credentials)
{
    private static readonly string[] Wrong = ["InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidSecurity"];

    private static readonly string[] Expired =
    [
        "ExpiredToken",
        "ExpiredTokenException",
        "InvalidToken",
        "TokenRefreshRequired",
        "RequestExpired",
    ];

    private static readonly string[] Busy = ["SlowDown", "RequestTimeout", "ServiceUnavailable", "TooManyRequests"];

    private static readonly string[] QuotaCodes =
    [
        "QuotaExceeded",
        "InsufficientStorage",
        "XMinioStorageFull",
        "XMinioAdminBucketQuotaExceeded",
    ];

    private static readonly string[] OtherRegion =
    [
        "PermanentRedirect",
        "AuthorizationHeaderMalformed",
        "IllegalLocationConstraintException",
    ];

    internal ArchiveException Explain(string name, Exception failed)
    {
        // The SDK wraps exceptions from our credentials provider in its own.
        for (Exception? inner = failed; inner is not null; inner = inner.InnerException)
        {
            if (inner is ArchiveException ours)
            {
                return ours;
            }
        }

        (ArchiveError error, string message) = failed is AmazonServiceException { StatusCode: not 0 } answer
            ? OfResponse(answer)
            : (ArchiveError.Away, $"{Host} can't be reached. Look at the network, and at the endpoint. {Root(failed)}");
        return new(error, message, failed) { Object = name };
    }

    internal ArchiveException TooSlow(string name, TimeSpan patience, Exception failed) =>
        new(ArchiveError.Slow, $"{Host} hasn't answered for {patience.TotalSeconds:0} s. Look at the network.", failed)
        {
            Object = name,
        };

    private string Host => url.Endpoint ?? $"The storage of {url}";

    private (ArchiveError Error, string Message) OfResponse(AmazonServiceException answer)
    {
        string code = answer.ErrorCode ?? "";
        string said = $"({(int)answer.StatusCode} {code})";
        if (Wrong.Contains(code, StringComparer.Ordinal))
        {
            // Some servers also return these codes for expired credentials.
            return (
                ArchiveError.Refused,
                $"{Host} doesn't know these credentials, or they have expired. Correct {credentials}. {said}"
            );
        }

        if (Expired.Contains(code, StringComparer.Ordinal))
        {
            return (ArchiveError.Refused, $"The credentials for {url} have expired. Renew {credentials}. {said}");
        }

        if (code == "RequestTimeTooSkewed")
        {
            return (ArchiveError.Refused, $"{Host} says that this machine's clock is wrong. Set it right. {said}");
        }

        if (code == "NoSuchBucket")
        {
            return (ArchiveError.Away, $"{Host} has no bucket '{url.Bucket}'. Create it, or correct the name. {said}");
        }

        if (OtherRegion.Contains(code, StringComparer.Ordinal) || answer.StatusCode == HttpStatusCode.MovedPermanently)
        {
            return (
                ArchiveError.Refused,
                $"The bucket '{url.Bucket}' is in another region. Write it into the URL: region=…. {said}"
            );
        }

        if (
            QuotaCodes.Contains(code, StringComparer.Ordinal)
            || answer.StatusCode == HttpStatusCode.InsufficientStorage
        )
        {
            return (ArchiveError.Full, $"{url} has no room left. Raise its quota, or delete what isn't needed. {said}");
        }

        if (
            Busy.Contains(code, StringComparer.Ordinal)
            || answer.StatusCode
                is HttpStatusCode.ServiceUnavailable
                    or HttpStatusCode.TooManyRequests
                    or HttpStatusCode.GatewayTimeout
                    or HttpStatusCode.RequestTimeout
        )
        {
            return (ArchiveError.Slow, $"{Host} is overloaded, and asks for fewer requests. {said}");
        }

        return answer.StatusCode is HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized
            ? (
                ArchiveError.Refused,
                $"These credentials don't permit it. For {url} they need to list, read, write and delete objects. "
                    + said
            )
            : (ArchiveError.Failed, $"{Host} has refused a request. {answer.Message} {said}");
    }

    private static string Root(Exception failed)
    {
        while (failed.InnerException is { } inner)
        {
            failed = inner;
        }

        return failed.Message;
    }
}
