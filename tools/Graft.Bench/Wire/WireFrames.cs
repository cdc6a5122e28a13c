using Graft.Consensus;
using Graft.Network;

namespace Graft.Bench.Wire;

/// <summary>Decodes the frames that a link has written, as the receiver does.</summary>
internal static class WireFrames
{
    /// <exception cref="BenchmarkFailedException">The frames are invalid.</exception>
    internal static void Decode(ReadOnlySpan<byte> frames, MessageEnds ends, BlockPool pool, List<PeerMessage> into)
    {
        while (!frames.IsEmpty)
        {
            Require(FrameHeader.TryRead(frames, out FrameHeader header, out _));
            ReadOnlySpan<byte> body = frames.Slice(FrameHeader.Size, header.Length);
            Require(Crc32C.Of(body) == header.BodyChecksum);
            Block block = pool.Open(header.Length);
            body.CopyTo(block.Memory.Span);
            Require(PeerReceiver.TryDecode(block, ends, pool, into));
            block.Release();
            frames = frames[(FrameHeader.Size + header.Length)..];
        }
    }

    internal static void Require(bool holds)
    {
        if (!holds)
        {
            throw new BenchmarkFailedException("A message failed the round trip through encoding and decoding.");
        }
    }
}
