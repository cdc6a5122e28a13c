using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// Reports the directories that the application writes to outside the replicated ones, once each. Single-threaded.
/// </summary>
/// <param name="roots">The replicated directories.</param>
/// <param name="report">Receives each directory.</param>
internal sealed class UnreplicatedWrites(RunRoots roots, Action<string> report)
{
    /// <summary>The number of directories that are named individually. Further ones are merged into a parent.</summary>
    internal const int DirectoriesMax = 200;

    private const int BranchesMin = 10;
    private const byte Slash = (byte)'/';

    private readonly HashSet<string> _directories = new(StringComparer.Ordinal);
    private readonly HashSet<string> _merged = new(StringComparer.Ordinal);
    private readonly char[] _text = new char[CallerPath.LengthMax];
    private readonly byte[] _terminated = new byte[CallerPath.LengthMax + 1];

    /// <summary>Records that the application creates or modifies a regular file that Graft doesn't guard.</summary>
    /// <param name="realPath">The file's absolute path without symbolic links.</param>
    /// <param name="exists">Whether the file exists already.</param>
    internal void Add(ReadOnlySpan<byte> realPath, bool exists)
    {
        int slash = realPath.LastIndexOf(Slash);
        if (slash < 0 || IsIgnored(realPath, realPath[(slash + 1)..]))
        {
            return;
        }

        // A write that is going to fail, such as Python's to the cache of a system library, loses nothing.
        ReadOnlySpan<byte> directory = realPath[..Math.Max(1, slash)];
        if (!IsReported(Decode(directory)) && Linux.MayWrite(Terminate(exists ? realPath : directory)))
        {
            AddDirectory(Decode(directory).ToString());
        }
    }

    // SQLite's temporary files start with "etilqs_". Python rebuilds its bytecode caches, and a large application has
    // enough of them to crowd out all other directories.
    private bool IsIgnored(ReadOnlySpan<byte> realPath, ReadOnlySpan<byte> name) =>
        realPath.StartsWith("/dev/"u8)
        || realPath.StartsWith("/proc/"u8)
        || realPath.StartsWith("/sys/"u8)
        || realPath.IndexOf("/__pycache__/"u8) >= 0
        || name.StartsWith("etilqs_"u8)
        || DatabasePath.IsSuperJournal(name)
        || roots.Contains(realPath)
        || roots.IsExcludedOutside(realPath)
        || (
            DatabasePath.Split(realPath, out ReadOnlySpan<byte> main) != FileRole.Main && roots.IsExcludedOutside(main)
        );

    private bool IsReported(ReadOnlySpan<char> directory)
    {
        if (_directories.GetAlternateLookup<ReadOnlySpan<char>>().Contains(directory))
        {
            return true;
        }

        for (; _merged.Count > 0 && !directory.IsEmpty; directory = Path.GetDirectoryName(directory))
        {
            if (_merged.GetAlternateLookup<ReadOnlySpan<char>>().Contains(directory))
            {
                return true;
            }
        }

        return _merged.Count >= DirectoriesMax;
    }

    private void AddDirectory(string directory)
    {
        if (_directories.Count < DirectoriesMax)
        {
            _directories.Add(directory);
            report(directory);
            return;
        }

        // Merge into the nearest parent of many reported directories, as uploads/ is for uploads/3f/a2.
        // Any other directory is still named itself.
        string? parent = Path.GetDirectoryName(directory);
        while (parent is { Length: > 1 } && CountReportedBranches(parent) < BranchesMin)
        {
            parent = Path.GetDirectoryName(parent);
        }

        string merged = parent is { Length: > 1 } ? parent : directory;
        _merged.Add(merged);
        report(merged);
    }

    // Counts the parent's subdirectories that are reported or contain a reported directory.
    private int CountReportedBranches(string parent) =>
        _directories
            .Where(each => each.StartsWith($"{parent}/", StringComparison.Ordinal))
            .Select(each => each[(parent.Length + 1)..].Split('/')[0])
            .Distinct(StringComparer.Ordinal)
            .Count();

    private ReadOnlySpan<char> Decode(ReadOnlySpan<byte> path) => _text.AsSpan(0, Encoding.UTF8.GetChars(path, _text));

    private byte[] Terminate(ReadOnlySpan<byte> path)
    {
        path.CopyTo(_terminated);
        _terminated[path.Length] = 0;
        return _terminated;
    }
}
