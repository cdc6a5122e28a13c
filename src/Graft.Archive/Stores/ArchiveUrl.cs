using System.Text.RegularExpressions;

namespace Graft.Archive;

/// <summary>
/// An archive's location: <c>s3://bucket/prefix?region=…&amp;endpoint=…&amp;credentials=…</c>, or a directory path.
/// </summary>
internal abstract partial record ArchiveUrl
{
    private const string S3 = "s3://";

    private static readonly string[] Known = ["region", "endpoint", "credentials", "addressing", "sse", "kms-key"];

    /// <summary>Parses a location entered by a user.</summary>
    /// <returns>
    /// Null if the location is invalid, in which case <paramref name="error"/> explains the expected format.
    /// </returns>
    internal static ArchiveUrl? Parse(string text, out string? error)
    {
        error = null;
        if (text.StartsWith(S3, StringComparison.Ordinal))
        {
            return ParseBucket(text, out error);
        }

        if (text.Length == 0 || Scheme().IsMatch(text))
        {
            error =
                $"'{text}' is not a valid archive location. Expected s3://BUCKET/PREFIX?region=REGION or a "
                + "directory path.";
            return null;
        }

        return new FolderUrl(Path.GetFullPath(text));
    }

    private static BucketUrl? ParseBucket(string text, out string? error)
    {
        string[] halves = text[S3.Length..].Split('?', 2);
        string[] path = halves[0].Split('/', 2);
        string prefix = path.Length == 2 ? path[1].Trim('/') : "";
        var options = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string option in halves.Length == 2 ? halves[1].Split('&') : [])
        {
            string[] pair = option.Split('=', 2);
            if (pair.Length != 2 || pair[1].Length == 0 || !Known.Contains(pair[0], StringComparer.Ordinal))
            {
                error =
                    $"'{text}' has an invalid option '{option}'. Expected region=…, endpoint=…, credentials=…, "
                    + "addressing=…, sse=… or kms-key=….";
                return null;
            }

            options[pair[0]] = Uri.UnescapeDataString(pair[1]);
        }

        string? kmsKey = options.GetValueOrDefault("kms-key");
        string? encryption = options.GetValueOrDefault("sse") ?? (kmsKey is null ? null : "aws:kms");
        error =
            !Bucket().IsMatch(path[0]) ? $"'{text}' has no valid bucket name. Expected s3://BUCKET/PREFIX."
            : !Prefix().IsMatch(prefix)
                ? $"The prefix '{prefix}' must contain only letters, digits, periods, underscores, hyphens and slashes."
            : options.TryGetValue("endpoint", out string? endpoint) && !IsEndpoint(endpoint)
                ? "The endpoint is not a valid URL. Expected endpoint=https://HOST:PORT, without a "
                    + "username or password."
            : options.GetValueOrDefault("addressing") is not (null or "path" or "virtual")
                ? "The addressing style is not valid. Expected addressing=path or addressing=virtual."
            : encryption is not (null or "AES256" or "aws:kms" or "aws:kms:dsse")
                ? "The server-side encryption is not valid. Expected sse=aws:kms, sse=aws:kms:dsse or sse=AES256."
            : kmsKey is not null && encryption == "AES256" ? "sse=AES256 uses no KMS key. Remove sse or kms-key."
            : kmsKey.AsSpan().ContainsAnyExceptInRange('!', '~')
                ? "The KMS key is not valid. Expected kms-key= with a key ID, an alias or an ARN."
            : null;
        return error is null
            ? new BucketUrl(
                path[0],
                prefix,
                options.GetValueOrDefault("region"),
                options.GetValueOrDefault("endpoint"),
                options.GetValueOrDefault("credentials")
            )
            {
                IsVirtualHosted = options.TryGetValue("addressing", out string? style) ? style == "virtual" : null,
                Encryption = encryption,
                KmsKey = kmsKey,
            }
            : null;
    }

    private static bool IsEndpoint(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? endpoint)
        && endpoint.Scheme is "http" or "https"
        && endpoint is { UserInfo: "", Query: "", Fragment: "" };

    [GeneratedRegex("^[A-Za-z][A-Za-z0-9+.-]+://", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Scheme();

    [GeneratedRegex(@"^[A-Za-z0-9][A-Za-z0-9._-]+\z", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Bucket();

    [GeneratedRegex(@"^[A-Za-z0-9._/-]*\z", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Prefix();
}

/// <summary>A local or mounted directory.</summary>
/// <param name="Path">The directory's full path.</param>
internal sealed record FolderUrl(string Path) : ArchiveUrl
{
    public override string ToString() => Path;
}

/// <summary>A bucket in an S3-compatible storage service.</summary>
/// <param name="Bucket">The bucket's name.</param>
/// <param name="Prefix">The prefix of all object names, without a trailing slash. May be empty.</param>
/// <param name="Region">The bucket's region.</param>
/// <param name="Endpoint">The service URL, unless the storage is Amazon S3.</param>
/// <param name="Credentials">
/// The path of a credentials file, or <see cref="MachineCredentials"/>. Null to use environment variables.
/// </param>
internal sealed record BucketUrl(string Bucket, string Prefix, string? Region, string? Endpoint, string? Credentials)
    : ArchiveUrl
{
    /// <summary>
    /// The value of <see cref="Credentials"/> that lets the AWS SDK discover credentials automatically. Discovery
    /// contacts other hosts, so the user must opt in with this value.
    /// </summary>
    internal const string MachineCredentials = "machine";

    /// <summary>
    /// Whether requests name the bucket in the host name instead of the path. Null to choose automatically.
    /// </summary>
    internal bool? IsVirtualHosted { get; init; }

    /// <summary>The <c>x-amz-server-side-encryption</c> header of uploads, or null for the bucket's default.</summary>
    internal string? Encryption { get; init; }

    /// <summary>The <c>x-amz-server-side-encryption-aws-kms-key-id</c> header of uploads, or null for none.</summary>
    internal string? KmsKey { get; init; }

    public override string ToString() => Prefix.Length == 0 ? $"s3://{Bucket}" : $"s3://{Bucket}/{Prefix}";
}
