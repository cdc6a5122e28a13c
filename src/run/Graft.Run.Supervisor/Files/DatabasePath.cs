using System.Buffers;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>The path of a main file that is a database, or that may become one.</summary>
/// <param name="real">The real path.</param>
/// <param name="name">The path in the replicated tree.</param>
internal sealed class DatabasePath(byte[] real, byte[] name)
{
    private static readonly SearchValues<byte> HexDigits = SearchValues.Create("0123456789ABCDEF"u8);

    internal byte[] Real { get; } = real;

    internal byte[] Name { get; } = name;

    /// <summary>Whether the file is a root of the tree, and not part of a replicated directory.</summary>
    internal bool IsRoot => !Name.AsSpan().Contains((byte)'/');

    /// <summary>The absolute path from <c>--database</c>, or null for a file in a replicated directory.</summary>
    internal string? Named { get; init; }

    /// <summary>The file's position in the protocol's messages, or -1 if it has none yet.</summary>
    internal int Position { get; set; } = -1;

    /// <summary>The guard, or null while the file is an ordinary one.</summary>
    internal DatabaseGuard? Guard { get; set; }

    /// <summary>The open files, while there is a guard.</summary>
    internal DatabaseFiles? Files { get; set; }

    /// <summary>When to poll next, in <see cref="Environment.TickCount64"/> milliseconds.</summary>
    internal long PollAt { get; set; }

    /// <summary>The stamp of an ordinary named file at the last poll.</summary>
    internal FileStamp LastStamp { get; set; }

    public override string ToString() => Encoding.UTF8.GetString(Real);

    /// <summary>Splits a path into the role that its suffix indicates, and the main file's path.</summary>
    internal static FileRole Split(ReadOnlySpan<byte> path, out ReadOnlySpan<byte> main)
    {
        (FileRole role, int suffix) =
            path.EndsWith("-wal"u8) ? (FileRole.Wal, "-wal".Length)
            : path.EndsWith("-shm"u8) ? (FileRole.Shared, "-shm".Length)
            : path.EndsWith("-journal"u8) ? (FileRole.Journal, "-journal".Length)
            : (FileRole.Main, 0);
        main = path[..^suffix];
        return role;
    }

    /// <summary>Returns whether a path ends with <c>-mj</c> and eight or nine hexadecimal digits.</summary>
    internal static bool IsSuperJournal(ReadOnlySpan<byte> path) =>
        path.LastIndexOf("-mj"u8) is > 0 and int start
        && path[(start + "-mj".Length)..] is { Length: 8 or 9 } digits
        && !digits.ContainsAnyExcept(HexDigits);

    /// <summary>Returns the status of the file at a path, or the default value if there is none.</summary>
    internal static FileStatus Examine(ReadOnlySpan<byte> path)
    {
        Linux.TryExamine([.. path, 0], isLink: true, out FileStatus status);
        return status;
    }

    /// <summary>Returns whether the main file is the given path or lies below it.</summary>
    internal bool IsAtOrBelow(ReadOnlySpan<byte> path) =>
        Real.AsSpan().StartsWith(path) && Real.AsSpan(path.Length) is [] or [(byte)'/', ..];

    /// <summary>Returns whether another path leads to the same directory entry, as with a bind mount.</summary>
    internal bool IsSameEntry(ReadOnlySpan<byte> path)
    {
        int own = Real.AsSpan().LastIndexOf((byte)'/') + 1;
        int other = path.LastIndexOf((byte)'/') + 1;
        return Real.AsSpan(own).SequenceEqual(path[other..])
            && Examine(Real.AsSpan(0, own)).Identity == Examine(path[..other]).Identity;
    }
}
