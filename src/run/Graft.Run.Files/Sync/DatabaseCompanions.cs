namespace Graft.Run.Files;

/// <summary>
/// Recognizes the files next to a database that belong to SQLite or to Graft, and are never ordinary files.
/// </summary>
internal static class DatabaseCompanions
{
    private static readonly byte[][] Sidecars =
    [
        [.. "-wal"u8],
        [.. "-shm"u8],
        [.. "-journal"u8],
    ];
    private static readonly byte[][] Copies =
    [
        [.. ".not-replicated"u8],
        [.. ".before-graft"u8],
        [.. ".graft-new"u8],
    ];

    /// <summary>
    /// Returns the paths of a database's WAL, shared memory and journal, and last the database itself.
    /// </summary>
    internal static TreePath[] FilesOf(TreePath database) =>
        [.. Sidecars.Select(suffix => new TreePath((byte[])[.. database.Bytes.Span, .. suffix])), database];

    /// <summary>Returns the path of a database's WAL, which may be too long to be valid.</summary>
    internal static TreePath WalOf(TreePath database) => new((byte[])[.. database.Bytes.Span, .. "-wal"u8]);

    /// <summary>Returns the database of a sidecar, or else the path itself.</summary>
    internal static TreePath DatabaseOf(TreePath path)
    {
        ReadOnlyMemory<byte> name = path.Bytes;
        return TryRemoveSuffix(ref name, Sidecars) && new TreePath(name) is { IsValid: true } database
            ? database
            : path;
    }

    /// <summary>Returns whether a path is a companion of a database.</summary>
    internal static bool IsCompanion(TreePath path, Func<TreePath, bool> isDatabase)
    {
        // SQLite names a super-journal "-mj" and nine hexadecimal digits (vdbeCommit).
        const int SuperJournalDigits = 9;
        ReadOnlyMemory<byte> name = path.Bytes;
        if (name.Length > SuperJournalDigits && name.Span[..^SuperJournalDigits].EndsWith("-mj"u8))
        {
            return isDatabase(new TreePath(name[..^(SuperJournalDigits + "-mj"u8.Length)]));
        }

        if (TryRemoveSuffix(ref name, Sidecars) && isDatabase(new TreePath(name)))
        {
            return true;
        }

        // Later copies are numbered, as in app.db.not-replicated-2.
        int last = name.Span.LastIndexOfAnyExceptInRange((byte)'0', (byte)'9');
        name = last >= 0 && name.Span[last] == '-' ? name[..last] : name;
        return TryRemoveSuffix(ref name, Copies) && isDatabase(new TreePath(name));
    }

    private static bool TryRemoveSuffix(ref ReadOnlyMemory<byte> name, byte[][] suffixes)
    {
        foreach (byte[] suffix in suffixes)
        {
            if (name.Span.EndsWith(suffix))
            {
                name = name[..^suffix.Length];
                return true;
            }
        }

        return false;
    }
}
