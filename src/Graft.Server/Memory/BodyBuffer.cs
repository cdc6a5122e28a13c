using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Collects a request body or a WebSocket message within the node's memory budget.</summary>
/// <param name="expectedBytes">The declared length, if there is one. Memory is allocated only as data arrives.</param>
internal sealed class BodyBuffer(long? expectedBytes)
{
    private byte[] _bytes = [];

    internal int WrittenCount { get; private set; }

    internal ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, WrittenCount);

    /// <summary>Reserves memory for a request that has had no effect yet.</summary>
    /// <exception cref="RequestRefusedException">The node has no room.</exception>
    internal static HeapLimit.Reservation Reserve(long bytes)
    {
        try
        {
            return HeapLimit.ForRequest(bytes);
        }
        catch (InsufficientMemoryException)
        {
            throw new RequestRefusedException(
                503,
                $"the request needs more memory than is available; send less data at a time, {MemoryErrors.Advice}"
            );
        }
    }

    /// <summary>Returns space for at least the given number of bytes.</summary>
    /// <inheritdoc cref="Reserve" path="/exception"/>
    internal Memory<byte> GetMemory(int count)
    {
        if (count > _bytes.Length - WrittenCount)
        {
            long doubled = Math.Min(2L * _bytes.Length, Math.Min(expectedBytes ?? long.MaxValue, Array.MaxLength));
            int length = Math.Max(WrittenCount + count, (int)doubled);
            using (Reserve(length))
            {
                Array.Resize(ref _bytes, length);
            }
        }

        return _bytes.AsMemory(WrittenCount);
    }

    /// <summary>Checks that the parsed values and the encoded command will fit beside the complete body.</summary>
    /// <inheritdoc cref="Reserve" path="/exception"/>
    internal void EnsureRoomToParse() => Reserve(2L * WrittenCount).Dispose();

    internal void Advance(int count) => WrittenCount += count;
}
