using System.Runtime.InteropServices;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run;

/// <summary>Reads and writes a backup as an ordinary directory. Needs Linux on x64, like <c>graft run</c>.</summary>
/// <remarks>Symbolic links inside the directory are copied, and never followed.</remarks>
internal sealed class BackupDirectory : IDisposable
{
    private const int OwnerOnlyFile = (int)(UnixFileMode.UserRead | UnixFileMode.UserWrite);
    private const int OwnerOnlyDirectory = OwnerOnlyFile | (int)UnixFileMode.UserExecute;

    private readonly string _path;
    private readonly int _directory;

    /// <summary>Opens an existing directory.</summary>
    /// <exception cref="IOException">The directory can't be opened.</exception>
    internal BackupDirectory(string path) => (_path, _directory) = (path, Linux.Open(path, FileCalls.DirectoryOnly));

    internal static bool IsSupported =>
        OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture == Architecture.X64;

    /// <summary>The sockets, FIFOs and devices that <see cref="Read"/> has skipped.</summary>
    internal List<string> Skipped { get; } = [];

    public void Dispose() => FileCalls.Close(_directory);

    /// <summary>Creates the items in the directory, which must be empty, and makes them durable.</summary>
    /// <remarks>Owners are kept only if this process runs as root.</remarks>
    /// <exception cref="IOException">An item could not be read or written.</exception>
    internal void Write(IEnumerable<TreeItem> items, CancellationToken cancellationToken)
    {
        byte[] buffer = new byte[TreeItem.BufferBytes];
        var directories = new Stack<TreeItem>();
        foreach (TreeItem item in items)
        {
            cancellationToken.ThrowIfCancellationRequested();
            TreePath path = item.Path;
            if (item.Kind == TreeEntryKind.Directory)
            {
                // The attributes come last: the mode may forbid writing, and each new entry changes the time.
                Check(FileCalls.CreateDirectory(_directory, NameOf(path), OwnerOnlyDirectory), path);
                directories.Push(item);
                continue;
            }

            if (item.Kind == TreeEntryKind.Link)
            {
                Check(FileCalls.CreateLink(_directory, NameOf(path), item.Read(0, buffer).Span), path);
            }
            else
            {
                using SafeFileHandle file = Open(path, Linux.WriteOnly | Linux.CreateNew);
                long offset = 0;
                foreach (Memory<byte> chunk in item.Chunks(buffer))
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    RandomAccess.Write(file, chunk.Span, offset);
                    offset += chunk.Length;
                }
            }

            SetAttributes(item);
        }

        foreach (TreeItem directory in directories)
        {
            SetAttributes(directory);
        }

        Check(FileCalls.FlushFileSystem(_directory), default);
    }

    /// <summary>
    /// Lists the directory's contents. The items inherit their owners, because IDs differ by machine.
    /// </summary>
    /// <param name="root">The tree path of the directory itself, or empty if its entries are the roots.</param>
    /// <exception cref="IOException">An entry could not be read.</exception>
    internal IEnumerable<TreeItem> Read(TreePath root)
    {
        var pending = new Stack<TreePath>([default]);
        while (pending.TryPop(out TreePath relative))
        {
            TreePath path = relative.IsEmpty ? root : root.Child(relative.Bytes.Span);
            if (!path.IsEmpty && !path.IsValid)
            {
                throw new IOException($"The path {path} is longer than {TreePath.BytesMax} bytes.");
            }

            // Reading a database makes SQLite delete its journal, which may have been listed already.
            int result = FileCalls.Stat(_directory, NameOf(relative), follows: false, out FileCalls.RawStatus raw);
            if (result < 0 && Linux.Error == Linux.NoEntry && !relative.IsEmpty)
            {
                continue;
            }

            Check(result, relative);
            LocalStatus status = raw.ToLocal(raw.Device);
            EntryAttributes attributes = status.Attributes with
            {
                User = TreeItem.InheritedOwner,
                Group = TreeItem.InheritedOwner,
            };
            if (status.Kind == LocalKind.Directory)
            {
                if (!path.IsEmpty)
                {
                    yield return new TreeItem(path, TreeEntryKind.Directory, attributes, 0, TreeItem.Nothing);
                }

                ListNames(relative).ForEach(name => pending.Push(relative.Child(name)));
            }
            else if (status.Kind == LocalKind.Link)
            {
                byte[] target = new byte[TreePath.BytesMax];
                int length = Check(FileCalls.ReadLink(_directory, NameOf(relative), target), relative);
                yield return new TreeItem(path, TreeEntryKind.Link, attributes, length, (offset, destination) =>
                {
                    target.AsSpan((int)offset, destination.Length).CopyTo(destination);
                    return destination.Length;
                });
            }
            else if (status.Kind == LocalKind.File)
            {
                string local = Path.Join(_path, relative.ToString());
                if (status.Size == StandbyFile.Text.Length && StandbyFile.IsAt(local))
                {
                    throw new IOException(
                        $"{local} is the text file that replaces a database on a standby, so this directory "
                            + "lacks that database. Restore a backup that graft backup has created."
                    );
                }

                using SafeFileHandle file = Open(relative, Linux.DoNotWait);
                yield return new TreeItem(path, TreeEntryKind.File, attributes, status.Size, (offset, destination) =>
                    RandomAccess.Read(file, destination, offset)
                );
            }
            else
            {
                Skipped.Add(Path.Join(_path, relative.ToString()));
            }
        }
    }

    private static ReadOnlySpan<byte> NameOf(TreePath path) => path.IsEmpty ? "."u8 : path.Bytes.Span;

    private SafeFileHandle Open(TreePath path, int flags) =>
        FileCalls.ToHandle(
            Check(FileCalls.Open(_directory, NameOf(path), flags | FileCalls.DoNotFollow, OwnerOnlyFile), path)
        );

    // Returns the names in descending order.
    private List<byte[]> ListNames(TreePath directory)
    {
        using SafeFileHandle handle = Open(directory, FileCalls.DirectoryOnly);
        var names = new List<byte[]>();
        Check(FileCalls.ReadNames((int)handle.DangerousGetHandle(), names), directory);
        names.Sort(static (first, second) => second.AsSpan().SequenceCompareTo(first));
        return names;
    }

    private void SetAttributes(TreeItem item)
    {
        // The metadata of a database from before the replicated tree is unknown.
        (TreePath path, EntryAttributes attributes) = (item.Path, item.Attributes);
        if (attributes == default)
        {
            return;
        }

        // Changing the owner clears the set-user-ID bit, so it comes first.
        if (Environment.IsPrivilegedProcess)
        {
            Check(FileCalls.SetOwner(_directory, NameOf(path), attributes.User, attributes.Group), path);
        }

        if (item.Kind != TreeEntryKind.Link)
        {
            using SafeFileHandle handle = Open(path, Linux.PathOnly);
            Check(FileCalls.SetMode((int)handle.DangerousGetHandle(), attributes.Mode), path);
        }

        Check(FileCalls.SetModified(_directory, NameOf(path), attributes.ModifiedNs), path);
    }

    // The error number is the HResult, as in the exceptions of .NET.
    private int Check(int result, TreePath path) =>
        result < 0 && Linux.Error is var error
            ? throw new IOException($"{Linux.Describe(error)}: {Path.Join(_path, path.ToString())}", error)
            : result;
}
