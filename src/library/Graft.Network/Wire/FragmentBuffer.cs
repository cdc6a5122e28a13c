using System.Buffers;

namespace Graft.Network;

/// <summary>Reassembles a batch from fragment frames, one batch at a time. Not thread-safe.</summary>
/// <param name="budget">Limits the memory of incomplete batches. A batch that exceeds it is discarded.</param>
internal sealed class FragmentBuffer(ByteBudget budget) : IDisposable
{
    private byte[]? _bytes;
    private int _length;
    private int _received;

    /// <summary>Whether the last fragment has been added.</summary>
    internal bool IsComplete => _received == _length;

    /// <summary>The complete batch, or null if it was discarded. Valid until <see cref="Clear"/>.</summary>
    internal ReadOnlySequence<byte>? Batch => _bytes is null ? null : new ReadOnlySequence<byte>(_bytes, 0, _length);

    public void Dispose() => Clear();

    /// <summary>Adds the next fragment of a batch with the given total length.</summary>
    /// <returns>False if the fragment is invalid.</returns>
    internal bool TryAdd(ulong length, in ReadOnlySequence<byte> fragment)
    {
        if (
            fragment.IsEmpty
            || length > WireLimits.BatchBytesMax
            || (_received > 0 && (int)length != _length)
            || _received + fragment.Length > (int)length
        )
        {
            return false;
        }

        if (_received == 0)
        {
            _length = (int)length;
            _bytes = budget.TryEnter(_length) ? NetworkBuffers.Pool.Rent(_length) : null;
        }

        if (_bytes is not null)
        {
            fragment.CopyTo(_bytes.AsSpan(_received));
        }

        _received += (int)fragment.Length;
        return true;
    }

    /// <summary>Frees the current batch.</summary>
    internal void Clear()
    {
        if (_bytes is not null)
        {
            NetworkBuffers.Pool.Return(_bytes);
            budget.Leave(_length);
        }

        (_bytes, _length, _received) = (null, 0, 0);
    }
}
