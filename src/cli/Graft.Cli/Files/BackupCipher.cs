using System.Buffers.Binary;
using System.Security.Cryptography;
using Graft.Archive;

namespace Graft.Cli;

/// <summary>Encrypts or decrypts the chunks of one backup, in order (docs/internals/encrypted-backups.md).</summary>
/// <remarks>
/// This is the STREAM construction (https://eprint.iacr.org/2015/189) with AES-256-GCM and a key for each file. Only
/// the final chunk is shorter than <see cref="ChunkBytes"/>, so neither side has to look ahead.
/// </remarks>
internal sealed class BackupCipher : IDisposable
{
    internal const int HeaderBytes = 56;
    internal const int ChunkBytes = 1 << 16;
    internal const int TagBytes = 16;

    private const byte VersionWithoutManifest = 1;
    private const byte Version = 2;
    private const int VersionAt = 8;
    private const int ContentAt = 9;
    private const int ManifestAt = 10;
    private const int KeyIdAt = 16;
    private const int SaltAt = 24;

    private readonly AesGcm _cipher;
    private readonly byte[] _nonce = new byte[12];
    private ulong _number;

    internal BackupCipher(byte[] header, ArchiveKey key) =>
        (Header, _cipher) = (header, key.OpenBackup(header.AsSpan(SaltAt)));

    internal static ReadOnlySpan<byte> Magic => "GRAFTENC"u8;

    /// <summary>The file's header, which every chunk authenticates.</summary>
    internal byte[] Header { get; }

    /// <summary>Creates the cipher for a new file, with a random salt.</summary>
    internal static BackupCipher Create(ArchiveKey key, BackupContent content, int manifestBytes)
    {
        byte[] header = new byte[HeaderBytes];
        Magic.CopyTo(header);
        (header[VersionAt], header[ContentAt]) = (manifestBytes > 0 ? Version : VersionWithoutManifest, (byte)content);
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(ManifestAt), manifestBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(KeyIdAt), key.Id);
        RandomNumberGenerator.Fill(header.AsSpan(SaltAt));
        return new BackupCipher(header, key);
    }

    /// <summary>Parses a header, which isn't authenticated yet. Returns null for an unknown format.</summary>
    internal static (BackupContent Content, uint ManifestBytes, ulong KeyId)? Parse(ReadOnlySpan<byte> header) =>
        header[VersionAt] is VersionWithoutManifest or Version && Enum.IsDefined((BackupContent)header[ContentAt])
            ? (
                (BackupContent)header[ContentAt],
                BinaryPrimitives.ReadUInt32LittleEndian(header[ManifestAt..]),
                BinaryPrimitives.ReadUInt64LittleEndian(header[KeyIdAt..])
            )
            : null;

    public void Dispose() => _cipher.Dispose();

    /// <summary>Encrypts the next chunk in place, and writes the tag to its last <see cref="TagBytes"/>.</summary>
    internal void Encrypt(Span<byte> chunk)
    {
        Span<byte> data = chunk[..^TagBytes];
        _cipher.Encrypt(NextNonce(data.Length), data, data, chunk[^TagBytes..], Header);
    }

    /// <summary>Decrypts the next chunk, which ends with its tag, in place.</summary>
    /// <returns>False if the chunk differs from the one that was written at this position.</returns>
    internal bool TryDecrypt(Span<byte> chunk)
    {
        if (chunk.Length < TagBytes)
        {
            return false;
        }

        try
        {
            Span<byte> data = chunk[..^TagBytes];
            _cipher.Decrypt(NextNonce(data.Length), data, chunk[^TagBytes..], data, Header);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    private byte[] NextNonce(int length)
    {
        BinaryPrimitives.WriteUInt64BigEndian(_nonce.AsSpan(3), _number++);
        _nonce[^1] = length < ChunkBytes ? (byte)1 : (byte)0;
        return _nonce;
    }
}
