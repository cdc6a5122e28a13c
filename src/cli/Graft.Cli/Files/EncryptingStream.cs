using Graft.Archive;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Writes an encrypted backup to another stream, which it leaves open.</summary>
/// <remarks>Only <see cref="Complete"/> writes the final chunk, so the output of a failed writer is invalid.</remarks>
internal sealed class EncryptingStream : PlainStream
{
    private readonly Stream _target;
    private readonly BackupCipher _cipher;
    private readonly byte[] _chunk = new byte[BackupCipher.ChunkBytes + BackupCipher.TagBytes];
    private int _count;

    internal EncryptingStream(
        Stream target,
        ArchiveKey key,
        BackupContent content,
        params IReadOnlyList<SavedDatabase> manifest
    )
    {
        byte[] encoded = manifest.Count > 0 ? SavedDatabase.Encode(manifest) : [];
        (_target, _cipher) = (target, BackupCipher.Create(key, content, encoded.Length));
        target.Write(_cipher.Header);
        Write(encoded);
    }

    public override bool CanWrite => true;

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            int count = Math.Min(buffer.Length, BackupCipher.ChunkBytes - _count);
            buffer[..count].CopyTo(_chunk.AsSpan(_count));
            buffer = buffer[count..];
            _count += count;
            if (_count == BackupCipher.ChunkBytes)
            {
                WriteChunk();
            }
        }
    }

    /// <summary>Writes the final chunk, which may be empty.</summary>
    internal void Complete()
    {
        WriteChunk();
        _target.Flush();
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _cipher.Dispose();
        }

        base.Dispose(disposing);
    }

    private void WriteChunk()
    {
        Span<byte> chunk = _chunk.AsSpan(0, _count + BackupCipher.TagBytes);
        _count = 0;
        _cipher.Encrypt(chunk);
        _target.Write(chunk);
    }
}
