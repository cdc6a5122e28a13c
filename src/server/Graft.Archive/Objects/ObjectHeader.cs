using System.Buffers.Binary;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Archive;

/// <summary>The header of every object (docs/internals/archive-format.md, 2.1).</summary>
/// <param name="KeyId">The id of the encryption key, or zero if unencrypted.</param>
/// <param name="Salt">Random bytes unique to this object.</param>
internal readonly record struct ObjectHeader(ulong KeyId, UInt128 Salt)
{
    internal const int Size = 48;
    internal const ushort Version = 1;

    private const int CheckAt = Size - sizeof(uint);
    private const int KeyIdAt = 16;
    private const int SaltAt = 24;

    private static ReadOnlySpan<byte> Magic => "GRAFTARC"u8;

    /// <summary>Creates a header with a new random salt.</summary>
    internal static ObjectHeader Create(ArchiveKey? key)
    {
        Span<byte> salt = stackalloc byte[16];
        Entropy.Fill(salt);
        return new(key?.Id ?? 0, BinaryPrimitives.ReadUInt128LittleEndian(salt));
    }

    /// <summary>Returns whether the start of an object names a key, without verifying the header.</summary>
    internal static bool NamesKey(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= Size && BinaryPrimitives.ReadUInt64LittleEndian(bytes[KeyIdAt..]) != 0;

    /// <summary>Reads the <see cref="KeyId"/> of a stored object.</summary>
    /// <exception cref="ArchiveException">The header is unreadable or invalid.</exception>
    internal static async Task<ulong> ReadKeyIdAsync(
        IArchiveStore store,
        string name,
        CancellationToken cancellationToken
    )
    {
        ReadOnlyMemory<byte> header = await store.ReadAsync(name, 0, Size, cancellationToken);
        return Read(name, header.Span).KeyId;
    }

    /// <summary>Parses and verifies a header.</summary>
    /// <exception cref="ArchiveException">
    /// The header is invalid, belongs to another object, or has a newer version.
    /// </exception>
    internal static ObjectHeader Read(string name, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < Size)
        {
            throw ArchiveException.Damaged(name, $"the header is truncated after {bytes.Length} bytes.");
        }

        bytes = bytes[..Size];
        if (!bytes.StartsWith(Magic))
        {
            throw ArchiveException.Damaged(name, "the header has the wrong magic number for an archive object.");
        }

        // Verify the checksum first, so that a flipped bit isn't mistaken for a newer version.
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[CheckAt..]) != CheckOf(bytes, name))
        {
            throw ArchiveException.Damaged(
                name,
                "header checksum mismatch. The object may have been renamed or overwritten with another object."
            );
        }

        ushort version = BinaryPrimitives.ReadUInt16LittleEndian(bytes[8..]);
        return version == Version
            ? new(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[KeyIdAt..]),
                BinaryPrimitives.ReadUInt128LittleEndian(bytes[SaltAt..])
            )
            : throw new ArchiveException(
                ArchiveError.Newer,
                $"{name} uses archive format version {version}, but this version of Graft supports only version "
                    + $"{Version}. Upgrade Graft."
            )
            {
                Object = name,
            };
    }

    internal void Write(string name, Span<byte> bytes)
    {
        bytes = bytes[..Size];
        bytes.Clear();
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[8..], Version);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[KeyIdAt..], KeyId);
        BinaryPrimitives.WriteUInt128LittleEndian(bytes[SaltAt..], Salt);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[CheckAt..], CheckOf(bytes, name));
    }

    private static uint CheckOf(ReadOnlySpan<byte> bytes, string name) =>
        Crc32C.Continue(Crc32C.Of(bytes[..CheckAt]), Encoding.UTF8.GetBytes(name));
}
