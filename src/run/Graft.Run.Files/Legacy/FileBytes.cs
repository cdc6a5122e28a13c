using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>Helpers for reading whole buffers from a file.</summary>
internal static class FileBytes
{
    /// <summary>Fills the buffer, using zeros past the end of the file.</summary>
    internal static void ReadOrZero(IDiskFile file, Span<byte> buffer, long offset) =>
        buffer[file.ReadAll(buffer, offset)..].Clear();
}
