using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// The replicated directories of a run, and the links and directories that lead to them or to a named database.
/// Single-threaded.
/// </summary>
internal sealed class RunRoots
{
    private const byte Slash = (byte)'/';

    private readonly (byte[] Name, byte[] Real)[] _directories;
    private readonly string[] _databases;
    private readonly ExcludePatterns _excludes;
    private readonly List<byte[]> _leading = [];

    // The parts of the databases' paths that didn't exist at the last resolution, with null terminators.
    private readonly List<byte[]> _missing = [];
    private readonly IReadOnlyList<FileRoot> _roots;
    private readonly string _workingDirectory = Environment.CurrentDirectory;

    /// <param name="roots">The replicated directories.</param>
    /// <param name="databases">The paths of the named databases.</param>
    /// <param name="excludes">The paths that are not replicated.</param>
    /// <exception cref="IOException">A path contains a loop of symbolic links.</exception>
    internal RunRoots(IReadOnlyList<FileRoot> roots, IEnumerable<string> databases, ExcludePatterns excludes)
    {
        _roots = roots;
        _databases = [.. databases];
        _excludes = excludes;
        _directories =
        [
            .. roots.Select(static root =>
                (Encoding.UTF8.GetBytes(root.Name), Encoding.UTF8.GetBytes(PhysicalPath.Resolve(root.Directory)))
            ),
        ];
        FindLeading();
    }

    internal bool HasDirectories => _directories.Length > 0;

    internal IEnumerable<byte[]> RealPaths => _directories.Select(static directory => directory.Real);

    /// <summary>Returns whether a path is a replicated directory or below one, even if the path is excluded.</summary>
    internal bool Contains(ReadOnlySpan<byte> realPath) => Find(realPath, out _) >= 0;

    /// <summary>Returns whether a path is in a replicated directory and isn't excluded.</summary>
    internal bool IsReplicated(ReadOnlySpan<byte> realPath, bool isDirectory = false) =>
        TryGetTreePath(realPath, stackalloc byte[realPath.Length + 256], out _, isDirectory);

    /// <summary>Returns whether a path is one of the replicated directories themselves.</summary>
    internal bool IsRoot(ReadOnlySpan<byte> realPath) =>
        Find(realPath, out ReadOnlySpan<byte> rest) >= 0 && rest.IsEmpty;

    /// <summary>
    /// Returns whether a path outside the replicated directories matches an exclusion, as if relative to <c>/</c>.
    /// </summary>
    internal bool IsExcludedOutside(ReadOnlySpan<byte> realPath) =>
        _excludes.IsExcluded(realPath[1..], isDirectory: false);

    /// <summary>Translates a real path to its path in the replicated tree.</summary>
    /// <param name="realPath">The absolute path without symbolic links.</param>
    /// <param name="to">The destination, which needs room for the real path and a directory's name.</param>
    /// <param name="length">The length of the result.</param>
    /// <param name="isDirectory">Whether the patterns for directories apply to the last component.</param>
    /// <returns>False if the path is outside the replicated directories, or excluded.</returns>
    internal bool TryGetTreePath(ReadOnlySpan<byte> realPath, Span<byte> to, out int length, bool isDirectory = false)
    {
        int index = Find(realPath, out ReadOnlySpan<byte> rest);
        length = 0;
        if (index < 0)
        {
            return false;
        }

        byte[] name = _directories[index].Name;
        name.CopyTo(to);
        rest.CopyTo(to[name.Length..]);
        length = name.Length + rest.Length;
        return !_excludes.IsExcludedInTree(to[..length], isDirectory);
    }

    /// <summary>
    /// Returns whether a link or directory leads to a replicated directory or a named database. Replacing it would send
    /// the application to files that aren't replicated.
    /// </summary>
    internal bool LeadsToRoot(ReadOnlySpan<byte> realPath)
    {
        // The application may have created a database's directory since, possibly as a link.
        if (_missing.Exists(static part => Linux.TryExamine(part, isLink: true, out _)))
        {
            try
            {
                FindLeading();
            }
            catch (IOException)
            {
                // The application has created a loop of links, which leads nowhere.
            }
        }

        foreach (byte[] part in _leading)
        {
            if (realPath.SequenceEqual(part))
            {
                return true;
            }
        }

        return false;
    }

    // The rest is empty or starts with a slash.
    private int Find(ReadOnlySpan<byte> realPath, out ReadOnlySpan<byte> rest)
    {
        for (int index = 0; index < _directories.Length; index++)
        {
            byte[] real = _directories[index].Real;
            if (realPath.StartsWith(real) && realPath[real.Length..] is [] or [Slash, ..])
            {
                rest = realPath[real.Length..];
                return index;
            }
        }

        rest = default;
        return -1;
    }

    private void FindLeading()
    {
        _leading.Clear();
        _missing.Clear();
        foreach (string path in _roots.Select(static root => root.Directory).Concat(_databases))
        {
            PhysicalPath.Resolve(Path.Combine(_workingDirectory, path), AddPart);
        }
    }

    private void AddPart(string part)
    {
        byte[] terminated = Encoding.UTF8.GetBytes($"{part}\0");
        if (!Linux.TryExamine(terminated, isLink: true, out FileStatus status))
        {
            _missing.Add(terminated);
        }
        else if (status.Kind is FileKind.Directory or FileKind.Link)
        {
            _leading.Add(terminated[..^1]);
        }
    }
}
