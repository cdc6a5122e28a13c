using Graft.Network;

namespace Graft.Server;

/// <summary>The cluster secrets, reloaded when their file changes (docs/internals/security.md, section 2).</summary>
/// <remarks>
/// The file has one secret per line. This node authenticates with the first and accepts all of them. Anonymous access
/// is allowed while the file contains a line with only <c>*</c>. If the file becomes unreadable or contains no secret,
/// the previous secrets stay in effect.
/// </remarks>
internal sealed class SecretFile
{
    private const string AnonymousMarker = "*";

    // Every request reads the secrets, so cache them. A one-second delay after a file change is acceptable.
    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(1);

    private readonly string _path;
    private readonly bool _isPipe;
    private readonly TimeProvider _time;
    private long _readAt;
    private readonly Action<string>? _log;
    private readonly Lock _gate = new();
    private byte[] _bytes = [];
    private Content _content;
    private string _lastError = "";

    /// <param name="path">The secret file.</param>
    /// <param name="time">The clock. The file is checked at most once per second.</param>
    /// <param name="log">Receives log messages for the operator.</param>
    /// <exception cref="ArgumentException">
    /// The file can't be read, contains no secret, or contains a secret that is too short.
    /// </exception>
    internal SecretFile(string path, TimeProvider time, Action<string>? log = null)
    {
        (_path, _time, _log, _readAt) = (path, time, log, time.GetTimestamp());
        try
        {
            using FileStream file = File.OpenRead(path);
            using var bytes = new MemoryStream();
            file.CopyTo(bytes);
            (_bytes, _isPipe) = (bytes.ToArray(), !file.CanSeek);
            _content = Parse(_bytes);
            if (!OperatingSystem.IsWindows() && File.GetUnixFileMode(path).HasFlag(UnixFileMode.OtherRead))
            {
                log?.Invoke(
                    $"The secret file {path} is readable by all users of this machine, and the cluster secret "
                        + $"grants full access. To restrict the file, run: chmod 600 {path}"
                );
            }
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
        {
            throw new ArgumentException(
                $"Can't load the cluster secret from {path}: {exception.Message}",
                paramName: null,
                exception
            );
        }
    }

    /// <summary>The credential that this node authenticates with.</summary>
    internal Credential Own => Read().Own;

    /// <summary>Whether clients without a secret or other credentials are accepted.</summary>
    internal bool AllowsAnonymous => Read().LetsAnybodyIn;

    /// <summary>The keys for session tickets. The first one signs, and all are accepted.</summary>
    internal IReadOnlyList<byte[]> PageKeys => Read().PageKeys;

    /// <summary>Describes a node's secrets by the IDs that handshakes also send.</summary>
    internal static PeerTrust TrustOf(SecretFile? file) =>
        file?.Read() is { } content
            ? new([content.Own.Name], content.LetsAnybodyIn ? [PeerTrust.Anything] : content.Accepted.Keys)
            : new([PeerTrust.Nothing], [PeerTrust.Anything]);

    /// <summary>Returns the verifier of the secret with this id, or null if there is none.</summary>
    internal Verifier? Find(string id) => Read().Accepted.GetValueOrDefault(id);

    /// <summary>Reloads the file now. Returns why it can't be loaded, or null if it can.</summary>
    internal string? FindProblem()
    {
        lock (_gate)
        {
            Read(allowsCached: false);
            return _lastError.Length > 0 ? $"Can't load the cluster secret from {_path}: {_lastError}" : null;
        }
    }

    private static Content Parse(byte[] bytes)
    {
        string[] lines = StrictTextReader
            .Decode(bytes)
            .TrimStart('\uFEFF')
            .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (Array.Exists(lines, static line => line.Contains('\r', StringComparison.Ordinal)))
        {
            // Commands and library nodes would end the line there, and so use another secret.
            throw new FormatException("a line ends with a carriage return alone; save the file with LF line ends.");
        }

        string[] secrets = [.. lines.Where(static line => line != AnonymousMarker && !line.StartsWith('#'))];
        if (secrets.Length == 0)
        {
            throw new FormatException("the file contains no secret.");
        }

        bool isOpen = lines.Contains(AnonymousMarker);
        if (Array.Find(secrets, static secret => secret.Length < Credential.SecretLengthMin) is { } small)
        {
            throw new FormatException(
                $"a secret must be at least {Credential.SecretLengthMin} random characters, but this one has "
                    + $"{small.Length}."
            );
        }

        Credential[] all = [.. secrets.Select(secret => Credential.OfSecret(secret, expectsProof: !isOpen))];
        return new Content(
            all[0],
            isOpen,
            secrets
                .Distinct(StringComparer.Ordinal)
                .ToDictionary(Credential.SecretId, Verifier.OfSecret, StringComparer.Ordinal),
            [.. secrets.Select(SessionTicket.KeyOf)]
        );
    }

    private Content Read(bool allowsCached = true)
    {
        lock (_gate)
        {
            // A pipe can be read only once.
            if (_isPipe || (allowsCached && _time.GetElapsedTime(_readAt) < Freshness))
            {
                return _content;
            }

            _readAt = _time.GetTimestamp();
            try
            {
                byte[] bytes = File.ReadAllBytes(_path);
                if (!bytes.AsSpan().SequenceEqual(_bytes))
                {
                    _content = Parse(bytes);
                    _bytes = bytes;
                    _log?.Invoke(
                        $"Reloaded the cluster secrets from {_path}: {_content.Accepted.Count} "
                            + $"accepted{(_content.LetsAnybodyIn ? ", and anonymous access is allowed" : "")}."
                    );
                }

                _lastError = "";
            }
            catch (Exception exception)
                when (exception is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
            {
                if (_lastError != exception.Message)
                {
                    _lastError = exception.Message;
                    _log?.Invoke(
                        $"Can't reload the cluster secrets from {_path}, so the previous secrets stay in effect: "
                            + $"{exception.Message}"
                    );
                }
            }

            return _content;
        }
    }

    private sealed record Content(
        Credential Own,
        bool LetsAnybodyIn,
        Dictionary<string, Verifier> Accepted,
        byte[][] PageKeys
    );
}
