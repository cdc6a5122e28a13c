namespace Graft.Run.Files;

/// <summary>Detects SQLite databases that another process uses during an import.</summary>
/// <remarks>
/// An import copies files without SQLite's locks, so a concurrent commit or checkpoint would corrupt the copy.
/// </remarks>
internal sealed class DatabaseUseCheck
{
    private const int PageBytesMin = 512;

    private readonly SyncContext _context;
    private readonly List<(TreePath File, LocalStatus Status)> _files = [];

    /// <summary>Records the metadata of the databases in the roots. Must precede the import's scan.</summary>
    internal DatabaseUseCheck(SyncContext context, CancellationToken cancellation)
    {
        _context = context;
        Stack<TreePath> remaining = new(context.Roots);
        while (remaining.TryPop(out TreePath path))
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                Visit(path, remaining);
            }
            catch (IOException)
            {
                // The import reports unreadable files.
            }
        }
    }

    /// <exception cref="IOException">A database has changed, or a connection has its WAL open.</exception>
    internal void ThrowIfUsed()
    {
        foreach (TreePath root in _files.Select(static each => each.File.Root).Distinct())
        {
            HashSet<ulong> written = [.. _context.Local.ListWritten(root)];
            foreach ((TreePath file, LocalStatus status) in _files.Where(each => each.File.Root == root))
            {
                // Even an idle WAL connection is unsafe. Its reads change the -shm file, which the mirror would then
                // replace, so that the connection and the application would no longer see each other's locks.
                bool isWalOpen = file.Bytes.Span.EndsWith("-shm"u8) && written.Contains(status.Inode);
                if (isWalOpen || _context.Local.Stat(file) != status)
                {
                    TreePath database = DatabaseCompanions.DatabaseOf(file);
                    throw new IOException(
                        $"Could not import {_context.Local.Describe(database)}, because another process is using the "
                            + "database. Stop that process, which may be an instance of the application that was "
                            + "started without Graft."
                    );
                }
            }
        }
    }

    private static bool HasSqliteHeader(ILocalFile file)
    {
        Span<byte> header = stackalloc byte[FirstPage.Magic.Length];
        return file.Read(0, header) == header.Length && header.SequenceEqual(FirstPage.Magic);
    }

    private void Visit(TreePath path, Stack<TreePath> remaining)
    {
        LocalStatus status = _context.Local.Stat(path);
        if (!path.IsValid || _context.IsExcluded(path, status.Kind == LocalKind.Directory))
        {
            return;
        }

        if (status.Kind == LocalKind.Directory)
        {
            foreach (byte[] name in _context.Local.List(path) ?? [])
            {
                remaining.Push(path.Child(name));
            }
        }
        else if (status is { Kind: LocalKind.File, Size: > 0 } && status.Size % PageBytesMin == 0)
        {
            using ILocalFile? main = _context.Local.Open(path, isWritable: false);
            if (main is not null && HasSqliteHeader(main))
            {
                foreach (TreePath file in DatabaseCompanions.FilesOf(path).Where(static file => file.IsValid))
                {
                    _files.Add((file, _context.Local.Stat(file)));
                }
            }
        }
    }
}
