using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Computes and verifies the seal that follows each block: a checksum, or the authentication tag if the object is
/// encrypted. The seal also covers the object's header and name and the block's position, so a block can't be moved
/// undetected.
/// </summary>
internal sealed class BlockSeal : IDisposable
{
    private const int NonceBytes = 12;

    private readonly AesGcm? _cipher;
    private readonly uint _headCheck;

    // The associated data: the object header, the block header and the object name.
    private readonly byte[] _associatedData;
    private ulong _number;

    internal BlockSeal(string name, ReadOnlySpan<byte> objectHead, ArchiveKey? key)
    {
        byte[] text = Encoding.UTF8.GetBytes(name);
        _associatedData = [.. objectHead[..ObjectHeader.Size], .. new byte[BlockHeader.Size], .. text];
        _headCheck = Crc32C.Continue(Crc32C.Of(objectHead[..ObjectHeader.Size]), text);
        if (key is not null)
        {
            Span<byte> salt = stackalloc byte[16];
            BinaryPrimitives.WriteUInt128LittleEndian(salt, ObjectHeader.Read(name, objectHead).Salt);
            _cipher = key.Open(salt);
        }
    }

    /// <summary>The seal's size in bytes.</summary>
    internal int Size => _cipher is null ? sizeof(uint) : AesGcm.TagByteSizes.MaxSize;

    /// <summary>Computes the next block's seal. If there is a key, also encrypts the block in place.</summary>
    internal void Seal(ReadOnlySpan<byte> head, Span<byte> body, Span<byte> seal)
    {
        if (_cipher is null)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(seal, CheckOf(head, body));
        }
        else
        {
            Span<byte> nonce = stackalloc byte[NonceBytes];
            _cipher.Encrypt(Nonce(nonce), body, body, seal, AssociatedData(head));
        }

        _number++;
    }

    /// <summary>Verifies the next block's seal. If there is a key, also decrypts the block in place.</summary>
    /// <returns>False if the block differs from the one that was written at this position.</returns>
    internal bool TryOpen(ReadOnlySpan<byte> head, Span<byte> body, ReadOnlySpan<byte> seal)
    {
        if (_cipher is null)
        {
            if (BinaryPrimitives.ReadUInt32LittleEndian(seal) != CheckOf(head, body))
            {
                return false;
            }
        }
        else
        {
            try
            {
                Span<byte> nonce = stackalloc byte[NonceBytes];
                _cipher.Decrypt(Nonce(nonce), body, seal, body, AssociatedData(head));
            }
            catch (AuthenticationTagMismatchException)
            {
                return false;
            }
        }

        _number++;
        return true;
    }

    public void Dispose() => _cipher?.Dispose();

    private uint CheckOf(ReadOnlySpan<byte> head, ReadOnlySpan<byte> body)
    {
        Span<byte> number = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(number, _number);
        return Crc32C.Continue(Crc32C.Continue(Crc32C.Continue(_headCheck, number), head), body);
    }

    private Span<byte> Nonce(Span<byte> nonce)
    {
        nonce.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(nonce, _number);
        return nonce;
    }

    private ReadOnlySpan<byte> AssociatedData(ReadOnlySpan<byte> head)
    {
        head[..BlockHeader.Size].CopyTo(_associatedData.AsSpan(ObjectHeader.Size));
        return _associatedData;
    }
}
