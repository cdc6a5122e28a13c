namespace Graft.Storage;

/// <summary>Helpers built on <see cref="IDiskFile"/>.</summary>
internal static class DiskFileExtensions
{
    /// <summary>
    /// Reads until the buffer is full. A short read does not mean end of file (docs/internals/museum.md, H14).
    /// </summary>
    /// <returns>False if the file ends first.</returns>
    internal static bool TryReadFully(this IDiskFile file, Span<byte> buffer, long offset)
    {
        while (buffer.Length > 0)
        {
            int read = file.Read(buffer, offset);
            if (read == 0 || (read < buffer.Length && Planted.ShortReadIsEnd))
            {
                return false;
            }

            buffer = buffer[read..];
            offset += read;
        }

        return true;
    }

    /// <summary>Reads until the buffer is full or the file ends, continuing after short reads.</summary>
    /// <returns>The number of bytes read.</returns>
    internal static int ReadAll(this IDiskFile file, Span<byte> buffer, long offset)
    {
        int done = 0;
        int read;
        while (done < buffer.Length && (read = file.Read(buffer[done..], offset + done)) > 0)
        {
            done += read;
        }

        return done;
    }
}
