namespace Graft.Sqlite;

/// <summary>The definitions and rows of a connection's temporary objects, in the order of their creation.</summary>
/// <remarks>
/// Clients can send any image. It therefore consists of SQL and values, which a node can check, instead of pages.
/// </remarks>
internal sealed class TemporaryImage
{
    /// <summary>The maximum size of an encoded image.</summary>
    internal const int BytesMax = 2 << 20;

    private TemporaryImage(byte[] bytes, IReadOnlyList<TemporaryObject> objects) => (Bytes, Objects) = (bytes, objects);

    internal static TemporaryImage Empty { get; } = Of([]);

    internal ReadOnlyMemory<byte> Bytes { get; }

    internal IReadOnlyList<TemporaryObject> Objects { get; }

    internal static TemporaryImage Of(IReadOnlyList<TemporaryObject> objects)
    {
        using var writer = new SqlByteWriter();
        writer.WriteNumber(objects.Count);
        foreach (TemporaryObject each in objects)
        {
            each.Write(writer);
        }

        return new TemporaryImage(writer.Written.ToArray(), objects);
    }

    /// <exception cref="SqlFormatException">The data is malformed or too large.</exception>
    internal static TemporaryImage Decode(ReadOnlySpan<byte> encoded)
    {
        if (encoded.Length > BytesMax)
        {
            throw new SqlFormatException(
                $"Expected at most {BytesMax} bytes of temporary objects, found {encoded.Length}."
            );
        }

        byte[] bytes = encoded.ToArray();
        var reader = new SqlByteReader(bytes);
        var objects = new TemporaryObject[reader.ReadCount("a count of temporary objects", 3)];
        for (int i = 0; i < objects.Length; i++)
        {
            objects[i] = TemporaryObject.Read(ref reader);
        }

        reader.ExpectEnd();
        return new TemporaryImage(bytes, objects);
    }
}
