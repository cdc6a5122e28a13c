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
    /// <exception cref="ArchiveException">The environment has no valid endpoint.</exception>
    internal static BucketUrl Resolve(BucketUrl url, Func<string, string?> environment) =>
        url.Endpoint != BucketUrl.EnvironmentEndpoint ? url
        : Find(environment) is not (string name, string value)
            ? throw new ArchiveException(
                ArchiveError.Refused,
                $"endpoint=env requires the environment variable {Variables[0]} or {Variables[1]}, but neither is set."
            )
        : ArchiveUrl.IsEndpoint(value) ? url with { Endpoint = value }
        : throw new ArchiveException(
            ArchiveError.Refused,
            $"{name} is not a valid URL. Expected https://HOST:PORT, without a username or password."
        );

    /// <summary>Returns a warning if the environment names an endpoint other than the one that is used.</summary>
    internal static string? FindIgnored(BucketUrl url, Func<string, string?> environment) =>
        url.Endpoint != BucketUrl.EnvironmentEndpoint
        && Find(environment) is (string name, string value)
        && value.TrimEnd('/') != url.Endpoint?.TrimEnd('/')
            ? $"{name} is ignored, and requests for {url} go to {url.Endpoint ?? "Amazon S3"}. To use the variable, "
                + "set endpoint=env in the archive URL."
            : null;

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
