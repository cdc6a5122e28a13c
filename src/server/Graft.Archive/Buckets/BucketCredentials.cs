using Amazon.Runtime;
using Graft.Network;

namespace Graft.Archive;

/// <summary>
/// A bucket's credentials, from environment variables or a file. They are reloaded every minute, so credentials in a
/// file can be rotated without a restart.
/// </summary>
/// <param name="file">The credentials file, or null to use the environment.</param>
/// <param name="environment">Returns the value of an environment variable.</param>
/// <param name="time">The clock.</param>
internal sealed class BucketCredentials(string? file, Func<string, string?> environment, TimeProvider time)
    : AWSCredentials
{
    private const string KeyId = "AWS_ACCESS_KEY_ID";
    private const string Secret = "AWS_SECRET_ACCESS_KEY";
    private const string Token = "AWS_SESSION_TOKEN";

    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private ImmutableCredentials? _current;
    private long _loadedAt;

    /// <summary>Describes where the credentials come from, for error messages.</summary>
    internal string Source => file is not null ? $"the file {file}" : $"{KeyId} and {Secret}";

    /// <exception cref="ArchiveException">No credentials were found.</exception>
    public override ImmutableCredentials GetCredentials()
    {
        lock (_gate)
        {
            if (_current is null || time.GetElapsedTime(_loadedAt) >= Lifetime)
            {
                _current = Read();
                _loadedAt = time.GetTimestamp();
            }

            return _current;
        }
    }

    /// <exception cref="ArchiveException">No credentials were found.</exception>
    internal void Check() => GetCredentials();

    /// <summary>Discards the cached credentials after a rejection, so that the next request reloads them.</summary>
    internal void Invalidate()
    {
        lock (_gate)
        {
            _current = null;
        }
    }

    private ImmutableCredentials Read()
    {
        Func<string, string?> find = file is null ? environment : ReadFile(file).GetValueOrDefault;
        return (find(KeyId), find(Secret)) is ({ Length: > 0 } id, { Length: > 0 } secret)
            ? new ImmutableCredentials(id, secret, find(Token) is { Length: > 0 } token ? token : null)
            : throw Missing(
                file is null
                    ? $"Set the environment variables {KeyId} and {Secret} for the Graft process, or add "
                        + "credentials=PATH to the archive URL. To use an IAM role, add credentials=machine."
                    : $"{file} must contain the lines aws_access_key_id=… and aws_secret_access_key=…."
            );
    }

    // Parses the format of ~/.aws/credentials. If the file has several profiles, only the lines before the first
    // profile or under [default] are used.
    private static Dictionary<string, string> ReadFile(string path)
    {
        string[] lines;
        try
        {
            lines = StrictTextReader.ReadFile(path).Split('\n', '\r');
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or DecodingException)
        {
            throw Missing($"Could not read {path}: {failed.Message}", failed);
        }

        var found = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        bool isDefaultProfile = true;
        foreach (string line in lines.Select(static each => each.Trim()))
        {
            if (line.StartsWith('['))
            {
                isDefaultProfile = line.Trim('[', ']', ' ') == "default";
            }
            else if (isDefaultProfile && !line.StartsWith('#') && line.Split('=', 2) is [string name, string value])
            {
                found[name.Trim()] = value.Trim();
            }
        }

        return found;
    }

    private static ArchiveException Missing(string detail, Exception? inner = null) =>
        new(ArchiveError.Refused, $"No credentials were found for the archive. {detail}", inner);
}
