using Graft.Run;
using Graft.Run.Files;
using Graft.Storage;
using Microsoft.Win32.SafeHandles;

namespace Graft.Cli;

/// <summary>Converts between a <see cref="DatabaseDirectory"/> and one stream, on any platform.</summary>
internal static class DatabaseBundle
{
    internal static Task WriteAsync(string directory, Stream target, CancellationToken cancellation) =>
        TreeBundle.WriteAsync(List(directory), target, cancellation);

    /// <summary>Creates the files of a bundle in an empty directory, and makes them durable.</summary>
    /// <exception cref="InvalidDataException">The bundle is invalid, or has anything but top-level files.</exception>
    internal static void Extract(string path, string directory, CancellationToken cancellation)
    {
        using FileStream bundle = File.OpenRead(path);
        TreeBundle.Verify(bundle);
        byte[] buffer = new byte[TreeItem.BufferBytes];
        foreach (TreeItem item in TreeBundle.Read(bundle))
        {
            string name = item.Path.ToString();
            if (item.Kind != TreeEntryKind.File || name.AsSpan().ContainsAny(Path.GetInvalidFileNameChars()))
            {
                throw new InvalidDataException($"the backup has an invalid item: {name}");
            }

            using FileStream file = NewFile.CreatePrivate(Path.Join(directory, name));
            foreach (Memory<byte> chunk in item.Chunks(buffer))
            {
                cancellation.ThrowIfCancellationRequested();
                file.Write(chunk.Span);
            }

            FileSync.Flush(file);
            FileSync.FlushName(file.Name);
        }
    }

    private static IEnumerable<TreeItem> List(string directory)
    {
        foreach (string path in Directory.GetFiles(directory).Order(StringComparer.Ordinal))
        {
            using SafeFileHandle file = File.OpenHandle(path);
            yield return new TreeItem(
                TreePath.Of(Path.GetFileName(path)),
                TreeEntryKind.File,
                default,
                RandomAccess.GetLength(file),
                (offset, destination) => RandomAccess.Read(file, destination, offset)
            );
        }
    }
}
