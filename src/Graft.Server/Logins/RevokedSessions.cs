using System.Buffers.Binary;
using System.Globalization;

namespace Graft.Server;

/// <summary>
/// The session cookies that were revoked by logout before they expired, so that copies of them are rejected.
/// </summary>
/// <remarks>
/// The node that handles a logout notifies the others, and each stores the revocation in a file in its data directory.
/// A node that is down at the time never learns of it.
/// </remarks>
internal sealed class RevokedSessions
{
    private const int EachMax = 100_000;
    private const int NoteBytes = 16;

    private readonly string? _path;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, DateTimeOffset> _ended = [];

    /// <param name="directory">The data directory, or null to keep revocations in memory only.</param>
    /// <param name="time">The clock.</param>
    internal RevokedSessions(string? directory, TimeProvider time)
    {
        (_path, _time) = (directory is null ? null : Path.Combine(directory, "ended-logins"), time);
        foreach (string line in _path is not null && File.Exists(_path) ? File.ReadAllLines(_path) : [])
        {
            string[] parts = line.Split(' ');
            if (
                parts.Length == 2
                && ulong.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
                && long.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out long expires)
            )
            {
                _ended[number] = DateTimeOffset.FromUnixTimeSeconds(Math.Min(expires, uint.MaxValue));
            }
        }
    }

    internal bool Has(ulong number)
    {
        lock (_gate)
        {
            return _ended.ContainsKey(number);
        }
    }

    /// <summary>Records a revocation and returns the message to send to the other nodes.</summary>
    internal byte[] Add(ulong number, DateTimeOffset expires)
    {
        byte[] note = new byte[NoteBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(note, number);
        BinaryPrimitives.WriteInt64LittleEndian(note.AsSpan(sizeof(ulong)), expires.ToUnixTimeSeconds());
        Take(note);
        return note;
    }

    /// <summary>Records a revocation message from another node.</summary>
    internal void Take(ReadOnlyMemory<byte> note)
    {
        if (note.Length != NoteBytes)
        {
            return;
        }

        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(note.Span);
        long seconds = BinaryPrimitives.ReadInt64LittleEndian(note.Span[sizeof(ulong)..]);
        var expires = DateTimeOffset.FromUnixTimeSeconds(Math.Clamp(seconds, 0, uint.MaxValue));
        lock (_gate)
        {
            DateTimeOffset now = _time.GetUtcNow();
            foreach (ulong over in _ended.Where(one => one.Value <= now).Select(static one => one.Key).ToArray())
            {
                _ended.Remove(over);
            }

            if (expires > now && _ended.Count < EachMax && _ended.TryAdd(number, expires))
            {
                Write();
            }
        }
    }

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
                _ended.Select(static one =>
                    string.Create(CultureInfo.InvariantCulture, $"{one.Key} {one.Value.ToUnixTimeSeconds()}")
                )
            );
        }
        catch (Exception full) when (full is IOException or UnauthorizedAccessException)
        {
            // The revocation still applies until this process exits.
        }
    }
}
