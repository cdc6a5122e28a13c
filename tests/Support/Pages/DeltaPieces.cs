using Graft.Pages;

namespace Graft.Tests.Support;

/// <summary>Encodes and applies whole deltas, as the executor and the replicas do.</summary>
internal static class DeltaPieces
{
    /// <summary>Returns the parts, if any, followed by the final piece.</summary>
    internal static List<byte[]> Encode(this DeltaEncoder encoder, IPageChanges changes, int pieceBytes)
    {
        byte[] buffer = new byte[pieceBytes];
        if (encoder.TryEncode(changes, buffer, out int length))
        {
            return [buffer[..length]];
        }

        byte[] final = buffer[..encoder.BeginParts(changes, buffer)];
        long bytesMax = encoder.BytesMax(pieceBytes);
        List<byte[]> parts = [];
        while ((length = encoder.ReadPart(buffer)) > 0)
        {
            parts.Add(buffer[..length]);
        }

        Assert.InRange(parts.Sum(static part => part.Length), 1, bytesMax);
        return [.. parts, final];
    }

    internal static void ApplyTo(this List<byte[]> pieces, IPageFile file)
    {
        foreach ((int index, byte[] piece) in pieces.Index())
        {
            Assert.Equal(index == pieces.Count - 1, DeltaDecoder.Apply(piece, file).IsFinal);
        }
    }
}
