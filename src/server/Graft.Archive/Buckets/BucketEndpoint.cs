namespace Graft.Archive;

/// <summary>Applies the environment variables with which AWS tools select an S3 endpoint.</summary>
/// <remarks>
/// They apply only with <c>endpoint=env</c>. Earlier releases ignored them, and an upgrade must not move an archive.
/// </remarks>
internal static class BucketEndpoint
{
    // In order of precedence (https://docs.aws.amazon.com/sdkref/latest/guide/feature-ss-endpoints.html).
    private static readonly string[] Variables = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"];

    /// <summary>Replaces <c>endpoint=env</c> with the endpoint in the environment.</summary>
    /// <exception cref="ArchiveException">The endpoint is ambiguous, missing or invalid.</exception>
    internal static BucketUrl Resolve(BucketUrl url, Func<string, string?> environment) =>
        (url.Endpoint, Find(environment)) switch
        {
            (null, (string name, _)) => throw new ArchiveException(
                ArchiveError.Refused,
                $"{url} has no endpoint, but {name} is set. To use the variable, add endpoint=env to the archive URL. "
                    + "To use Amazon S3, unset the variable, or add "
                    + "endpoint=https://s3.REGION.amazonaws.com&addressing=virtual."
            ),
            (not BucketUrl.EnvironmentEndpoint, _) => url,
            (_, (_, string value)) when ArchiveUrl.IsEndpoint(value) => url with { Endpoint = value },
            (_, (string name, _)) => throw new ArchiveException(
                ArchiveError.Refused,
                $"{name} is not a valid URL. Expected https://HOST:PORT, without a username or password."
            ),
            _ => throw new ArchiveException(
                ArchiveError.Refused,
                $"endpoint=env requires the environment variable {Variables[0]} or {Variables[1]}, but neither is set."
            ),
        };

    private static (string Name, string Value)? Find(Func<string, string?> environment)
    {
        foreach (string name in Variables)
        {
            if (environment(name) is { Length: > 0 } value)
            {
                return (name, value);
            }
        }

        return null;
    }
}
