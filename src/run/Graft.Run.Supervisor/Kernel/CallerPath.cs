namespace Graft.Run.Supervisor;

/// <summary>
/// Resolves a path in another process's memory to the file that the process means, without allocating. The result is
/// valid until the next call.
/// </summary>
internal sealed unsafe class CallerPath
{
    /// <summary>PATH_MAX of Linux, which includes the null terminator.</summary>
    internal const int LengthMax = 4096;

    private const byte Slash = (byte)'/';

    // The name is read to this offset, which leaves room for a prefix such as /proc/12/cwd/.
    private const int NameOffset = ProcessFolder.PathMax;

    private readonly byte[] _typed = new byte[NameOffset + (2 * LengthMax)];
    private readonly byte[] _real = new byte[2 * LengthMax];
    private int _length;

    /// <summary>
    /// The absolute path without symbolic links. Empty if the file has no name, like a pipe or a deleted file. A null
    /// terminator follows in memory.
    /// </summary>
    internal ReadOnlySpan<byte> Real => _real.AsSpan(0, _length);

    /// <summary>The file's status, or zeros if the file is missing.</summary>
    internal FileStatus Status { get; private set; }

    /// <summary>Whether the process named one of its descriptors, as in <c>/dev/stdout</c>.</summary>
    internal bool IsDescriptor { get; private set; }

    internal PathOutcome Resolve(int process, in OpenArguments open) =>
        Resolve(process, open.Directory, open.Path, open.FollowsLink, open.IsInRoot);

    /// <param name="process">The calling thread.</param>
    /// <param name="directory">The caller's descriptor of the directory that a relative path starts from.</param>
    /// <param name="address">The address of the path in the caller's memory.</param>
    /// <param name="followsLink">Whether to follow a symbolic link in the last component.</param>
    /// <param name="isInRoot">Whether an absolute path starts from the directory too.</param>
    internal PathOutcome Resolve(int process, int directory, ulong address, bool followsLink, bool isInRoot = false)
    {
        // MAXSYMLINKS of Linux.
        const int LinksMax = 40;
        _length = 0;
        Status = default;
        int length = ReadName(process, address, _typed.AsSpan(NameOffset));
        if (length <= 0)
        {
            return length < 0 && Linux.Error == Linux.NotPermitted ? PathOutcome.Hidden : PathOutcome.Invalid;
        }

        Span<byte> path = _typed.AsSpan(AddPrefix(process, directory, isInRoot)..(NameOffset + length + 1));
        for (int links = 0; links <= LinksMax; links++)
        {
            PathOutcome outcome = Examine(path, followsLink);
            if (outcome != PathOutcome.Missing)
            {
                return outcome;
            }

            outcome = FindMissing(path, out int directoryLength);
            if (outcome != PathOutcome.Missing || !followsLink)
            {
                return outcome;
            }

            // An open with O_CREAT creates the target of a dangling link.
            _real.AsSpan(0, directoryLength).CopyTo(_typed);
            length = Linux.ReadLink(_real, _typed.AsSpan(directoryLength, LengthMax));
            if (length <= 0)
            {
                return PathOutcome.Missing;
            }

            path = _typed.AsSpan(
                (_typed[directoryLength] == Slash ? directoryLength : 0)..(directoryLength + length + 1)
            );
        }

        return PathOutcome.Invalid;
    }

    /// <summary>Finds the real path of a process's descriptor. Returns false if the file has no name.</summary>
    internal bool TryResolveDescriptor(int process, int descriptor, in FileStatus status)
    {
        Span<byte> link = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(link, process, "/fd/"u8, descriptor);
        int length = Linux.ReadLink(link, _real.AsSpan(0, LengthMax));
        Status = status;
        _length = length > 0 && _real[0] == Slash && status.LinkCount > 0 ? length : 0;
        return _length > 0;
    }

    // Reads one memory page at a time, because the string may end just before unreadable memory. Returns -1 on error.
    private static int ReadName(int process, ulong address, Span<byte> to)
    {
        const int MemoryPage = 4096;
        int length = 0;
        while (length < LengthMax)
        {
            ulong next = unchecked(address + (ulong)length);
            int step = Math.Min(MemoryPage - (int)(next % MemoryPage), LengthMax - length);
            Span<byte> piece = to.Slice(length, step);
            if (!CallListener.TryReadMemory(process, next, piece))
            {
                return -1;
            }

            int end = piece.IndexOf((byte)0);
            if (end >= 0)
            {
                return length + end;
            }

            length += step;
        }

        return 0;
    }

    // Makes the name start from the caller's root or working directory, and returns the offset of the result. Names
    // that lead through /proc/self must be rewritten, or they would refer to the supervisor.
    private int AddPrefix(int process, int directory, bool isInRoot)
    {
        Span<byte> name = _typed.AsSpan(NameOffset);
        Span<byte> prefix = stackalloc byte[ProcessFolder.PathMax];
        int stream =
            name.StartsWith("/dev/stdin\0"u8) ? 0
            : name.StartsWith("/dev/stdout\0"u8) ? 1
            : name.StartsWith("/dev/stderr\0"u8) ? 2
            : -1;
        int replaced =
            stream >= 0 ? name.IndexOf((byte)0)
            : name.StartsWith("/proc/self/"u8) ? "/proc/self".Length
            : name.StartsWith("/proc/thread-self/"u8) ? "/proc/thread-self".Length
            : name.StartsWith("/dev/fd/"u8) ? "/dev".Length
            : 0;
        IsDescriptor = stream >= 0 || (replaced > 0 && name[replaced..].StartsWith("/fd/"u8));
        if (replaced > 0)
        {
            ProcessFolder.WritePath(prefix, process, stream >= 0 ? "/fd/"u8 : ""u8, stream);
        }
        else if (name[0] == Slash && !isInRoot)
        {
            ProcessFolder.WritePath(prefix, process, "/root"u8);
        }
        else if (directory == Linux.WorkingDirectory)
        {
            ProcessFolder.WritePath(prefix, process, "/cwd"u8);
        }
        else
        {
            ProcessFolder.WritePath(prefix, process, "/fd/"u8, directory < 0 ? int.MaxValue : directory);
        }

        int length = prefix.IndexOf((byte)0);
        if (replaced == 0)
        {
            prefix[length++] = Slash;
        }

        int start = NameOffset + replaced - length;
        prefix[..length].CopyTo(_typed.AsSpan(start));
        return start;
    }

    private PathOutcome Examine(ReadOnlySpan<byte> path, bool followsLink)
    {
        const int OutOfMemory = 12;
        const int SystemOutOfFiles = 23;
        int file;
        fixed (byte* text = path)
        {
            int flags = Linux.PathOnly | Linux.CloseOnExecute | (followsLink ? 0 : Linux.DoNotFollow);
            file = (int)Linux.Call(SystemCall.Open, (nint)text, flags);
        }

        if (file < 0)
        {
            return Linux.Error switch
            {
                Linux.NoEntry => PathOutcome.Missing,
                Linux.TooManyFiles or SystemOutOfFiles or OutOfMemory => PathOutcome.Unknown,
                _ => PathOutcome.Invalid,
            };
        }

        FileStatus status = default;
        Linux.Call(SystemCall.FileStatus, file, (nint)(&status));
        TryResolveDescriptor(Environment.ProcessId, file, status);
        Linux.Call(SystemCall.Close, file);
        return PathOutcome.Exists;
    }

    // Resolves the directory of a missing file, and appends the file's name. The directory's length includes a slash.
    private PathOutcome FindMissing(Span<byte> path, out int directoryLength)
    {
        Span<byte> trimmed = path[..^1].TrimEnd(Slash);
        int slash = trimmed.LastIndexOf(Slash);
        directoryLength = 0;
        if (slash < 0)
        {
            return PathOutcome.Invalid;
        }

        path[slash] = 0;
        PathOutcome outcome = Examine(slash == 0 ? "/\0"u8 : path, followsLink: true);
        Status = default;
        if (outcome != PathOutcome.Exists || _length == 0)
        {
            return outcome == PathOutcome.Unknown ? outcome : PathOutcome.Invalid;
        }

        directoryLength = _length == 1 ? 1 : _length + 1;
        _real[directoryLength - 1] = Slash;
        trimmed[(slash + 1)..].CopyTo(_real.AsSpan(directoryLength));
        _length = directoryLength + trimmed.Length - slash - 1;
        _real[_length] = 0;
        return _length < LengthMax ? PathOutcome.Missing : PathOutcome.Invalid;
    }
}
