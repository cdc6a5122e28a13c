using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Network;

/// <summary>
/// Caches the keys that the dialing side has derived from passwords, which RFC 5802 (section 5.1) allows. Otherwise
/// every unpooled connection would hash its password again.
/// </summary>
/// <remarks>
/// The cache stores no password. An entry's name is an HMAC of all inputs of the derivation, under a random key that
/// never leaves the process.
/// </remarks>
/// <param name="capacity">The maximum number of entries. A new entry evicts the oldest one.</param>
internal sealed class PasswordKeyCache(int capacity)
{
    private readonly byte[] _nameKey = Entropy.Bytes(LoginKeys.Size);
    private readonly Lock _gate = new();
    private readonly OrderedDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    internal static PasswordKeyCache OfProcess { get; } = new(1024);

    /// <summary>Returns the result of <see cref="LoginKeys.Of"/>, which the caller must not modify.</summary>
    internal LoginKeys KeysFor(string password, ReadOnlySpan<byte> salt, int iterations)
    {
        string name = NameOf(password, salt, iterations);
        Entry? entry;
        lock (_gate)
        {
            if (!_entries.TryGetValue(name, out entry))
            {
                if (_entries.Count == capacity)
                {
                    _entries.RemoveAt(0);
                }

                _entries.Add(name, entry = new Entry());
            }
        }

        // Concurrent logins with one password share a derivation, and don't delay logins with other passwords.
        lock (entry.Gate)
        {
            return entry.Keys ??= LoginKeys.Of(password, salt, iterations);
        }
    }

    private string NameOf(string password, ReadOnlySpan<byte> salt, int iterations)
    {
        // The salt's length separates the salt from the password.
        const int HeadBytes = 2 * sizeof(int);
        byte[] inputs = new byte[HeadBytes + salt.Length + Encoding.UTF8.GetByteCount(password)];
        BinaryPrimitives.WriteInt32LittleEndian(inputs, iterations);
        BinaryPrimitives.WriteInt32LittleEndian(inputs.AsSpan(sizeof(int)), salt.Length);
        salt.CopyTo(inputs.AsSpan(HeadBytes));
        Encoding.UTF8.GetBytes(password, inputs.AsSpan(HeadBytes + salt.Length));
        string name = Convert.ToBase64String(HMACSHA256.HashData(_nameKey, inputs));
        CryptographicOperations.ZeroMemory(inputs);
        return name;
    }

    private sealed class Entry
    {
        internal Lock Gate { get; } = new();

        internal LoginKeys? Keys { get; set; }
    }
}
