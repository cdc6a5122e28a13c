using System.Text.RegularExpressions;

namespace Graft.Archive;

/// <summary>
/// An archive's location: <c>s3://bucket/prefix?options</c>, <c>azure://account/container/prefix?options</c>, or a
/// directory path.
/// </summary>
internal abstract partial record ArchiveUrl
{
    /// <summary>
    /// The value of the option <c>credentials</c> that selects the identity of the machine or pod. Obtaining its tokens
    /// contacts other hosts, so the user must opt in with this value.
    /// </summary>
    internal const string MachineCredentials = "machine";

    private const string S3 = "s3://";
    private const string Azure = "azure://";

    private const string InvalidEndpoint =
        "The endpoint is not a valid URL. Expected endpoint=https://HOST:PORT, without a username or password.";

    private static readonly string[] BucketOptions =
    [
        "region",
        "endpoint",
        "credentials",
        "addressing",
        "sse",
        "kms-key",
    ];
    private static readonly string[] ContainerOptions = ["endpoint", "credentials", "encryption-scope"];

    /// <summary>Whether a text is a URL or a connection string, valid or not, instead of a path.</summary>
    internal static bool IsRemote(string text) => Scheme().IsMatch(text) || ConnectionSecret().IsMatch(text);

    /// <summary>Returns a location for display. Only an invalid one can contain a secret.</summary>
    internal static string WithoutSecrets(string text) =>
        !IsRemote(text) || Parse(text, out _) is not null ? text
        : ConnectionSecret().IsMatch(text) ? "***"
        : Redact(text) + (text.Contains('?', StringComparison.Ordinal) ? "?***" : "");

    /// <summary>Parses a location entered by a user.</summary>
    /// <returns>
    /// Null if the location is invalid, in which case <paramref name="error"/> explains the expected format. The
    /// error repeats no password or option value, because other tools accept secrets there.
    /// </returns>
    internal static ArchiveUrl? Parse(string text, out string? error)
    {
        error = null;

        // A connection string is also a valid relative path, which logs and graft status would show.
        if (ConnectionSecret().IsMatch(text))
        {
            error =
                "The archive URL must not contain a secret. Expected azure://ACCOUNT/CONTAINER/PREFIX, with the "
                + "connection string in AZURE_STORAGE_CONNECTION_STRING or in the file that credentials=PATH names.";
            return null;
        }

        if (text.StartsWith(S3, StringComparison.Ordinal))
        {
            return ParseBucket(text, out error);
        }

        if (text.StartsWith(Azure, StringComparison.Ordinal))
        {
            return ParseContainer(text, out error);
        }

        if (text.Length == 0 || Scheme().IsMatch(text))
        {
            error =
                $"'{Redact(text)}' is not a valid archive location. Expected s3://BUCKET/PREFIX?region=REGION, "
                + "azure://ACCOUNT/CONTAINER/PREFIX or a directory path.";
            return null;
        }

        return new FolderUrl(Path.GetFullPath(text));
    }

    internal static bool IsEndpoint(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? endpoint)
        && endpoint.Scheme is "http" or "https"
        && endpoint is { UserInfo: "", Query: "", Fragment: "" };

    private static BucketUrl? ParseBucket(string text, out string? error)
    {
        string[] halves = text[S3.Length..].Split('?', 2);
        string[] path = halves[0].Split('/', 2);
        string prefix = path.Length == 2 ? path[1].Trim('/') : "";
        if (ParseOptions(halves, BucketOptions, out string? invalid) is not { } options)
        {
            error =
                $"'{Redact(text)}' has an invalid option '{invalid}'. Expected region=…, endpoint=…, credentials=…, "
                + "addressing=…, sse=… or kms-key=….";
            return null;
        }

        string? kmsKey = options.GetValueOrDefault("kms-key");
        string? encryption = options.GetValueOrDefault("sse") ?? (kmsKey is null ? null : "aws:kms");
        error =
            !Bucket().IsMatch(path[0]) ? $"'{Redact(text)}' has no valid bucket name. Expected s3://BUCKET/PREFIX."
            : !Prefix().IsMatch(prefix) ? InvalidPrefix(prefix)
            : options.GetValueOrDefault("endpoint") is { } endpoint and not BucketUrl.EnvironmentEndpoint
            && !IsEndpoint(endpoint)
                ? InvalidEndpoint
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

    private static ContainerUrl? ParseContainer(string text, out string? error)
    {
        string[] halves = text[Azure.Length..].Split('?', 2);
        if (ParseOptions(halves, ContainerOptions, out string? invalid) is not { } options)
        {
            error =
                $"The archive URL has an invalid option '{invalid}'. Expected endpoint=…, credentials=… "
                + "or encryption-scope=…. A SAS token belongs in AZURE_STORAGE_SAS_TOKEN or in a credentials file.";
            return null;
        }

        string[] path = [.. halves[0].Split('/', 3), "", ""];
        var url = new ContainerUrl(
            path[0],
            path[1],
            path[2].Trim('/'),
            options.GetValueOrDefault("endpoint"),
            options.GetValueOrDefault("credentials")
        )
        {
            EncryptionScope = options.GetValueOrDefault("encryption-scope"),
        };
        const string Expected = "Expected azure://ACCOUNT/CONTAINER/PREFIX, where";
        error =
            !Account().IsMatch(url.Account)
                ? $"The storage account's name is not valid. {Expected} ACCOUNT has 3 to 24 lowercase letters "
                    + "and digits."
            : !Container().IsMatch(url.Container)
                ? $"The container's name is not valid. {Expected} CONTAINER has 3 to 63 lowercase letters, digits and "
                    + "single inner hyphens."
            : !Prefix().IsMatch(url.Prefix) ? InvalidPrefix(url.Prefix)
            : url.Prefix.Length > 0 && Array.Exists(url.Prefix.Split('/'), static part => part is "" or [.., '.'])
                ? $"No part of the prefix '{url.Prefix}' may be empty or end with a period."
            : url.Endpoint is not null && !IsEndpoint(url.Endpoint) ? InvalidEndpoint
            : url is { Credentials: MachineCredentials, Endpoint: { } endpoint } && new Uri(endpoint).Scheme != "https"
                ? "credentials=machine requires an endpoint with https://, because requests contain an access token."
            : Secret().IsMatch(url.Credentials ?? "")
                ? "The archive URL must not contain a secret. Expected credentials=PATH or credentials=machine."
            : url.EncryptionScope.AsSpan().ContainsAnyExceptInRange('!', '~')
                ? "The encryption scope is not valid. Expected encryption-scope= with the scope's name."
            : null;
        return error is null ? url : null;
    }

    private static Dictionary<string, string>? ParseOptions(string[] halves, string[] known, out string? invalid)
    {
        var options = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string option in halves.Length == 2 ? halves[1].Split('&') : [])
        {
            if (
                option.Split('=', 2) is not [string name, { Length: > 0 } value]
                || !known.Contains(name, StringComparer.Ordinal)
            )
            {
                invalid = option.Split('=', 2) is [string unknown, not ""] ? unknown : option;
                return null;
            }

            options[name] = Uri.UnescapeDataString(value);
        }

        invalid = null;
        return options;
    }

    // An S3 secret key can contain slashes, so the user information extends to the last '@'.
    private static string Redact(string text)
    {
        string url = text.Split('?')[0];
        int at = url.LastIndexOf('@');
        return at < 0 ? url : $"{url.Split(':')[0]}://…{url[at..]}";
    }

    private static string InvalidPrefix(string prefix) =>
        $"The prefix '{prefix}' must contain only letters, digits, periods, underscores, hyphens and slashes.";

    [GeneratedRegex(@"^[a-z0-9]{3,24}\z", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Account();

    [GeneratedRegex("AccountKey=|SharedAccessSignature=", RegexOptions.IgnoreCase, matchTimeoutMilliseconds: 1000)]
    private static partial Regex ConnectionSecret();

    [GeneratedRegex(@"\b(?:sv|sig)=|==\z", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Secret();

    [GeneratedRegex(@"^(?=.{3,63}\z)[a-z0-9](?:-?[a-z0-9])+\z", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Container();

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
/// The path of a credentials file, or <see cref="ArchiveUrl.MachineCredentials"/>. Null to use environment
/// variables.
/// </param>
internal sealed record BucketUrl(string Bucket, string Prefix, string? Region, string? Endpoint, string? Credentials)
    : ArchiveUrl
{
    /// <summary>The value of <see cref="Endpoint"/> that selects the endpoint in the environment variables.</summary>
    internal const string EnvironmentEndpoint = "env";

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

/// <summary>A container in Azure Blob Storage.</summary>
/// <param name="Account">The storage account's name.</param>
/// <param name="Container">The container's name.</param>
/// <param name="Prefix">The prefix of all blob names, without a trailing slash. May be empty.</param>
/// <param name="Endpoint">The URL of the account's Blob service, or null for the default.</param>
/// <param name="Credentials">
/// The path of a credentials file, or <see cref="ArchiveUrl.MachineCredentials"/>. Null to use environment
/// variables.
/// </param>
internal sealed record ContainerUrl(
    string Account,
    string Container,
    string Prefix,
    string? Endpoint,
    string? Credentials
) : ArchiveUrl
{
    /// <summary>The encryption scope of uploads, or null for the container's default.</summary>
    internal string? EncryptionScope { get; init; }

    public override string ToString() => $"azure://{Account}/{Container}/{Prefix}".TrimEnd('/');
}
