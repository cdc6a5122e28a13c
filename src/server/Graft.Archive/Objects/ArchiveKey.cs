using System.Security.Cryptography;
using System.Text;
using Graft.Network;

namespace Graft.Archive;

/// <summary>
/// A master key for encrypting objects. Each object's own key is derived from the master key and the object's salt.
/// </summary>
internal sealed class ArchiveKey
{
    /// <summary>The key length in bytes.</summary>
    internal const int Bytes = 32;

    private readonly byte[] _key;

    internal ArchiveKey(byte[] key)
    {
        if (key.Length != Bytes)
        {
            throw new ArgumentException($"The key must be {Bytes} bytes long, but was {key.Length}.", nameof(key));
        }

        _key = key;
        Id = BitConverter.ToUInt64(Derive([], "graft archive key id", sizeof(ulong)));
    }

    /// <summary>
    /// The key's id, which is stored in every object encrypted with this key and reveals nothing about the key.
    /// </summary>
    internal ulong Id { get; }

    /// <summary>Reads a key file, which has one key per line as 64 hexadecimal digits.</summary>
    /// <returns>
    /// The keys. The first encrypts new objects. The others are earlier keys, used only for decryption.
    /// </returns>
    /// <exception cref="ArchiveException">The file is unreadable or invalid.</exception>
    internal static IReadOnlyList<ArchiveKey> ReadFile(string path)
    {
        try
        {
            ArchiveKey[] keys =
            [
                .. from line in StrictTextReader.ReadFile(path).Split('\n', '\r')
                let digits = line.Trim()
                where digits.Length > 0 && digits[0] != '#'
                select new ArchiveKey(Convert.FromHexString(digits)),
            ];
            return keys.Length > 0 ? keys : throw new FormatException();
        }
        catch (Exception failed) when (failed is (FormatException and not DecodingException) or ArgumentException)
        {
            throw new ArchiveException(
                ArchiveError.WrongKey,
                $"{path} is not a valid key file. Each key must be a line of 64 hexadecimal digits. "
                    + "To generate a key, run: openssl rand -hex 32",
                failed
            );
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or DecodingException)
        {
            throw new ArchiveException(
                ArchiveError.WrongKey,
                $"Could not read the key file {path}: {failed.Message}",
                failed
            );
        }
    }

    /// <summary>Creates the cipher for one object.</summary>
    internal AesGcm Open(ReadOnlySpan<byte> salt) =>
        new(Derive(salt, "graft archive object", Bytes), AesGcm.TagByteSizes.MaxSize);

    /// <summary>Creates the cipher for one encrypted backup file.</summary>
    internal AesGcm OpenBackup(ReadOnlySpan<byte> salt) =>
        new(Derive(salt, "graft backup file", Bytes), AesGcm.TagByteSizes.MaxSize);

    private byte[] Derive(ReadOnlySpan<byte> salt, string purpose, int bytes)
    {
        byte[] derived = new byte[bytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _key, derived, salt, Encoding.ASCII.GetBytes(purpose));
        return derived;
    }
}
