using Amazon.Runtime;

namespace Graft.Archive;

/// <summary>
/// A bucket's credentials, from environment variables or a file. They are reloaded every minute, so rotating the ones
/// in a file needs no restart.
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
    private long _read;

    /// <summary>Describes where the credentials come from, for error messages.</summary>
    internal string Source => file is not null ? $"the file {file}" : $"{KeyId} and {Secret}";

    /// <exception cref="ArchiveException">No credentials were found.</exception>
    public override ImmutableCredentials GetCredentials()
    {
        lock (_gate)
        {
            if (_current is null || time.GetElapsedTime(_read) >= Lifetime)
            {
                _current = Read();
                _read = time.GetTimestamp();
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
                    ? $"Set {KeyId} and {Secret} for the process of Graft, or name a file: credentials=PATH."
                    : $"Write two lines into {file}: aws_access_key_id=… and aws_secret_access_key=…."
            );
    }

    // The format of ~/.aws/credentials. With several profiles, only the lines before the first profile or under
    // [default] are used.
    private static Dictionary<string, string> ReadFile(string path)
    {
        string[] lines;
        try
        {
            lines = File.ReadAllLines(path);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw Missing($"{path} can't be read: {failed.Message}", failed);
        }

        var found = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        bool isOurs = true;
        foreach (string line in lines.Select(static each => each.Trim()))
        {
            if (line.StartsWith('['))
            {
                isOurs = line.Trim('[', ']', ' ') == "default";
            }
            else if (isOurs && !line.StartsWith('#') && line.Split('=', 2) is [string name, string value])
            {
                found[name.Trim()] = value.Trim();
            }
        }

        return found;
    }

    private static ArchiveException Missing(string what, Exception? inner = null) =>
        new(ArchiveError.Refused, $"There are no credentials for the archive. {what}", inner);
}
