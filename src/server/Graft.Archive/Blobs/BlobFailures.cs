using Azure;
using Azure.Identity;
using Microsoft.Identity.Client;

namespace Graft.Archive;

/// <summary>Translates a failed request to Azure Blob Storage into an error with a remedy.</summary>
/// <remarks>
/// The codes are listed in https://learn.microsoft.com/rest/api/storageservices/blob-service-error-codes.
/// </remarks>
/// <param name="url">The archive's location.</param>
/// <param name="clients">Describes the host and the credentials.</param>
internal sealed class BlobFailures(ContainerUrl url, ContainerClients clients)
{
    internal static bool IsMissing(RequestFailedException response) => response.ErrorCode == "BlobNotFound";

    /// <summary>Whether a conditional upload failed because the blob exists.</summary>
    internal static bool IsExisting(RequestFailedException response) =>
        response.ErrorCode is "BlobAlreadyExists" or "ConditionNotMet" or "UnauthorizedBlobOverwrite"
        || IsRetained(response);

    /// <summary>Whether an immutability policy, a snapshot or a lease protects an existing blob.</summary>
    internal static bool IsRetained(RequestFailedException response) =>
        response.ErrorCode
            is "BlobImmutableDueToPolicy"
                or "BlobImmutableDueToLegalHold"
                or "SnapshotsPresent"
                or "LeaseIdMissing";

    // After its first line, the SDK's message repeats the whole response. Only the detail explains, for example, that
    // a SAS token has expired.
    internal static ErrorResponse Describe(RequestFailedException response) =>
        new(
            response.Status,
            response.ErrorCode,
            $"{FirstLine(response.Message)} {FirstLine(response.Data["AuthenticationErrorDetail"] as string ?? "")}"
        );

    internal ArchiveException Hierarchical() =>
        new(
            ArchiveError.Failed,
            $"The storage account '{url.Account}' has a hierarchical namespace (Data Lake Storage), which lists blobs "
                + "in an order that the archive can't use. Use an account without a hierarchical namespace."
        );

    internal ArchiveException Explain(string name, Exception exception)
    {
        // The SDK combines the failures of its attempts if any of them received no response.
        Exception last = exception is AggregateException { InnerExceptions: [.., var newest] } ? newest : exception;
        switch (last)
        {
            case AuthenticationFailedException:
                return OfIdentity(last);
            case RequestFailedException { Status: not 0 } response:
                (ArchiveError error, string advice) = OfResponse(name, response);
                return ServiceErrors.Of(error, advice, Describe(response), name, exception);
            case RequestFailedException or IOException or HttpRequestException or OperationCanceledException:
                return ServiceErrors.Unreachable(clients.Host, name, last);
            default:
                // The SDK fails in various ways to parse another document, such as a proxy's error page.
                string message = $"{clients.Host} returned an invalid response. Check the endpoint. {last.Message}";
                return new(ArchiveError.Failed, message, exception) { Object = name };
        }
    }

    private static string FirstLine(string text) => text.Split('\n')[0].Trim();

    private static ArchiveException OfIdentity(Exception exception)
    {
        const string Failed = "Could not obtain an Azure access token for the archive.";
        string detail = ServiceErrors.RootCause(exception).ReplaceLineEndings(" ").Trim();
        for (Exception? cause = exception; cause is not null; cause = cause.InnerException)
        {
            int status = (cause as MsalServiceException)?.StatusCode ?? (cause as RequestFailedException)?.Status ?? 0;
            if (new ErrorResponse(status, null, "").IsTemporary)
            {
                return new(ArchiveError.Slow, $"{Failed} The service is temporarily unavailable. {detail}", exception)
                {
                    IsTemporaryResponse = true,
                };
            }

            if (cause is HttpRequestException or HttpIOException or OperationCanceledException)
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
            $"{Failed} Check the managed or workload identity of this machine or pod. {detail}",
            exception
        );
    }

    private (ArchiveError Error, string Advice) OfResponse(string name, RequestFailedException response) =>
        (response.Status, response.ErrorCode) switch
        {
            (_, "BlobArchived" or "BlobBeingRehydrated") => (
                ArchiveError.Unreadable,
                $"{name} is in cold storage, the Archive access tier. Rehydrate it, and exclude {url} from the "
                    + "lifecycle rules that move blobs there."
            ),
            (_, "ContainerNotFound" or "ContainerBeingDeleted") => (
                ArchiveError.Away,
                $"{clients.Host} has no container named '{url.Container}'. Create the container or correct the name."
            ),
            (_, "AccountIsDisabled" or "ContainerDisabled") => (
                ArchiveError.Refused,
                $"{url} is disabled. Enable the account and the container."
            ),
            (_, "KeyBasedAuthenticationNotPermitted") => (
                ArchiveError.Refused,
                $"The account '{url.Account}' doesn't accept account keys. Use credentials=machine in the archive URL."
            ),
            (401, _) or (_, "AuthenticationFailed") => (
                ArchiveError.Refused,
                $"{clients.Host} rejected the credentials as invalid or expired. Check {clients.Source}, and this "
                    + "machine's clock."
            ),
            (403, _) => (
                ArchiveError.Refused,
                $"Access denied. The credentials must have permission to list, read, write and delete blobs in {url}, "
                    + "and the account's firewall must admit this machine."
            ),
            (408 or 429 or 503 or 504, _) or (_, "OperationTimedOut") => (
                ArchiveError.Slow,
                $"{clients.Host} is overloaded or is throttling requests."
            ),
            _ => (ArchiveError.Failed, $"{clients.Host} returned an error."),
        };
}
