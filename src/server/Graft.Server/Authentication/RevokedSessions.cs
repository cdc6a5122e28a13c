using System.Buffers.Binary;
using System.Globalization;

namespace Graft.Server;

/// <summary>
/// The session cookies that were revoked by logout before they expired, so that copies of them are rejected.
/// </summary>
/// <remarks>
/// The node that handles a logout notifies the other nodes, and each node stores the revocation in a file in its data
/// directory. A node that is down at the time misses the revocation permanently. When the list is full, its oldest
/// entry is replaced by a cutoff that revokes every session which expires no later than that entry.
/// </remarks>
internal sealed class RevokedSessions
{
    private const int EntriesMax = 100_000;
    private const int MessageBytes = 16;
    private const string CutoffKey = "cutoff";

    private readonly string? _path;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, DateTimeOffset> _revoked = [];
    private readonly int _capacity;
    private DateTimeOffset? _cutoff;

    /// <param name="directory">The data directory, or null to keep revocations in memory only.</param>
    /// <param name="time">The clock.</param>
    /// <param name="capacity">The maximum number of individual revocations.</param>
    internal RevokedSessions(string? directory, TimeProvider time, int capacity = EntriesMax)
    {
        _capacity = capacity;
        (_path, _time) = (directory is null ? null : Path.Combine(directory, "ended-logins"), time);
        foreach (string line in _path is not null && File.Exists(_path) ? File.ReadAllLines(_path) : [])
        {
            string[] parts = line.Split(' ');
            if (
                parts.Length != 2
                || !long.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out long seconds)
            )
            {
                continue;
            }

            var expires = DateTimeOffset.FromUnixTimeSeconds(Math.Min(seconds, uint.MaxValue));
            if (parts[0] == CutoffKey)
            {
                _cutoff = expires;
            }
            else if (ulong.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out ulong number))
            {
                _revoked[number] = expires;
            }
        }
    }

    /// <param name="number">The ticket's number.</param>
    /// <param name="sessionExpiry">The session's expiry, or null for a ticket that no logout can revoke.</param>
    internal bool Has(ulong number, DateTimeOffset? sessionExpiry = null)
    {
        lock (_gate)
        {
            return _revoked.ContainsKey(number) || sessionExpiry <= _cutoff;
        }
    }

    /// <summary>Records a revocation and returns the message to send to the other nodes.</summary>
    internal byte[] Add(ulong number, DateTimeOffset expires)
    {
        byte[] message = new byte[MessageBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(message, number);
        BinaryPrimitives.WriteInt64LittleEndian(message.AsSpan(sizeof(ulong)), expires.ToUnixTimeSeconds());
        Take(message);
        return message;
    }

    /// <summary>Records a revocation message from another node.</summary>
    internal void Take(ReadOnlyMemory<byte> message)
    {
        if (message.Length != MessageBytes)
        {
            return;
        }

        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(message.Span);
        long seconds = BinaryPrimitives.ReadInt64LittleEndian(message.Span[sizeof(ulong)..]);
        var expires = DateTimeOffset.FromUnixTimeSeconds(Math.Clamp(seconds, 0, uint.MaxValue));
        lock (_gate)
        {
            DateTimeOffset now = _time.GetUtcNow();
            foreach (
                ulong expired in _revoked.Where(entry => entry.Value <= now).Select(static entry => entry.Key).ToArray()
            )
            {
                _revoked.Remove(expired);
            }

            if (expires > now && !Has(number, expires))
            {
                _revoked.Add(number, expires);
                if (_revoked.Count > _capacity)
                {
                    (ulong oldest, DateTimeOffset cutoff) = _revoked.MinBy(static entry => entry.Value);
                    _revoked.Remove(oldest);
                    _cutoff = cutoff;
                }

                Write();
            }
        }
    }

    private static string Line(string key, DateTimeOffset expires) =>
        string.Create(CultureInfo.InvariantCulture, $"{key} {expires.ToUnixTimeSeconds()}");

    private void Write()
    {
        if (_path is null)
        {
            return;
        }

        try
        {
            File.WriteAllLines(
                _path,
                _revoked
                    .Select(static entry => Line(entry.Key.ToString(CultureInfo.InvariantCulture), entry.Value))
                    .Concat(_cutoff is { } cutoff ? [Line(CutoffKey, cutoff)] : [])
            );
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The revocation still applies until this process exits.
        }
    }
}
