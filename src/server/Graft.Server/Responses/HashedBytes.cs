using System.Buffers;
using System.Security.Cryptography;

namespace Graft.Server;

/// <summary>A buffer writer that computes the SHA-256 of the written bytes without retaining them.</summary>
internal sealed class HashedBytes : IBufferWriter<byte>, IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private byte[] _buffer = new byte[4096];
    private int _length;

    public void Advance(int count) => _length += count;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_buffer.Length - _length < Math.Max(1, sizeHint))
        {
            _hash.AppendData(_buffer, 0, _length);
            _length = 0;
            _buffer = _buffer.Length < sizeHint ? new byte[sizeHint] : _buffer;
        }

        return _buffer.AsMemory(_length);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Dispose() => _hash.Dispose();

    internal byte[] End()
    {
        _hash.AppendData(_buffer, 0, _length);
        _length = 0;
        return _hash.GetHashAndReset();
    }
}
