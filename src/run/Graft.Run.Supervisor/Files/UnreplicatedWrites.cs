using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// Reports the directories and SQLite databases that the application writes to outside the replicated directories,
/// once each. Single-threaded.
/// </summary>
/// <param name="roots">The replicated directories.</param>
/// <param name="report">Receives each finding.</param>
internal sealed class UnreplicatedWrites(RunRoots roots, Action<Finding, string> report)
{
    /// <summary>The number of directories that are named individually. Further ones are merged into a parent.</summary>
    internal const int DirectoriesMax = 200;

    /// <summary>The number of databases that are named individually.</summary>
    internal const int DatabasesMax = 20;

    private const int BranchesMin = 10;
    private const byte Slash = (byte)'/';

    private readonly HashSet<string> _directories = new(StringComparer.Ordinal);
    private readonly HashSet<string> _merged = new(StringComparer.Ordinal);
    private readonly HashSet<string> _databases = new(StringComparer.Ordinal);
    private readonly char[] _text = new char[CallerPath.LengthMax];
    private readonly byte[] _terminated = new byte[CallerPath.LengthMax + 1];

    /// <summary>Records that the application creates or modifies a regular file that Graft doesn't guard.</summary>
    /// <param name="realPath">The file's absolute path without symbolic links.</param>
    /// <param name="exists">Whether the file exists already.</param>
    /// <param name="isLikeSqlite">Whether the application opens the file as SQLite does.</param>
    internal void Add(ReadOnlySpan<byte> realPath, bool exists, bool isLikeSqlite)
    {
        int slash = realPath.LastIndexOf(Slash);
        if (slash < 0 || IsIgnored(realPath, realPath[(slash + 1)..]))
        {
            return;
        }

        ReadOnlySpan<byte> database = isLikeSqlite ? FindDatabase(realPath) : [];
        ReadOnlySpan<byte> directory = realPath[..Math.Max(1, slash)];
        if (!database.IsEmpty && HasRoomFor(Decode(database)))
        {
            if (Add(_databases, Decode(database)) is { } name)
            {
                report(Finding.OtherDatabase, name);
            }
        }
        // A write that is going to fail, such as Python's to the cache of a system library, loses nothing.
        else if (!IsReported(Decode(directory)) && Linux.MayWrite(Terminate(exists ? realPath : directory)))
        {
            AddDirectory(Decode(directory).ToString());
        }
    }

    private static string? Add(HashSet<string> set, ReadOnlySpan<char> path) =>
        set.GetAlternateLookup<ReadOnlySpan<char>>().Add(path) ? path.ToString() : null;

    // Beyond the limit, a database is reported through its directory.
    private bool HasRoomFor(ReadOnlySpan<char> database) =>
        _databases.Count < DatabasesMax || _databases.GetAlternateLookup<ReadOnlySpan<char>>().Contains(database);

    // SQLite's temporary files start with "etilqs_", and a super-journal ends with "-mj" and nine digits. Python
    // rebuilds its bytecode caches, and a large application has enough of them to crowd out all other directories.
    private bool IsIgnored(ReadOnlySpan<byte> realPath, ReadOnlySpan<byte> name) =>
        realPath.StartsWith("/dev/"u8)
        || realPath.StartsWith("/proc/"u8)
        || realPath.StartsWith("/sys/"u8)
        || realPath.IndexOf("/__pycache__/"u8) >= 0
        || name.StartsWith("etilqs_"u8)
        || name is [.., (byte)'-', (byte)'m', (byte)'j', _, _, _, _, _, _, (byte)'9', _, _]
        || roots.Contains(realPath)
        || roots.IsExcludedOutside(realPath);

    // Returns the path of the database that the file belongs to, or nothing if the file isn't known to be SQLite's.
    private ReadOnlySpan<byte> FindDatabase(ReadOnlySpan<byte> realPath)
    {
        if (realPath.EndsWith("-journal"u8) || realPath.EndsWith("-wal"u8) || realPath.EndsWith("-shm"u8))
        {
            ReadOnlySpan<byte> main = realPath[..realPath.LastIndexOf((byte)'-')];
            if (Linux.TryExamine(Terminate(main), isLink: false, out _))
            {
                return main;
            }
        }

        ReadOnlySpan<byte> header = "SQLite format 3\0"u8;
        Span<byte> start = stackalloc byte[header.Length];
        return Linux.TryReadStart(Terminate(realPath), start) && start.SequenceEqual(header) ? realPath : [];
    }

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
            report(Finding.OtherFolder, directory);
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
        report(Finding.OtherFolder, merged);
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
