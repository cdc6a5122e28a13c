using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// Raw Linux x64 system calls, and helpers built on them. <see cref="Call"/> returns the kernel's result, or -1 with
/// the reason in <see cref="Error"/>, and doesn't allocate.
/// </summary>
internal static unsafe partial class Linux
{
    internal const int NotPermitted = 1;
    internal const int NoEntry = 2;
    internal const int Interrupted = 4;
    internal const int InputOutput = 5;
    internal const int BadDescriptor = 9;
    internal const int TryAgain = 11;
    internal const int AccessDenied = 13;
    internal const int Busy = 16;
    internal const int Invalid = 22;
    internal const int TooManyFiles = 24;
    internal const int NoSystemCall = 38;
    internal const int NotSupported = 95;

    // Flags of open(2).
    internal const int WriteOnly = 1;
    internal const int ReadWrite = 2;
    internal const int Create = 0x40;
    internal const int CreateNew = 0xC0;
    internal const int Truncate = 0x200;
    internal const int Append = 0x400;
    internal const int DoNotWait = 0x800;
    internal const int DirectoryOnly = 0x10000;
    internal const int DoNotFollow = 0x20000;
    internal const int CloseOnExecute = 0x80000;

    /// <summary>The bits of O_SYNC, one of which is O_DSYNC.</summary>
    internal const int Synchronous = 0x101000;

    /// <summary>RWF_DSYNC and RWF_SYNC of pwritev2(2).</summary>
    internal const uint SynchronousWrite = 0x6;

    /// <summary>SYNC_FILE_RANGE_WAIT_BEFORE and SYNC_FILE_RANGE_WAIT_AFTER.</summary>
    internal const uint WaitForRange = 0x5;

    /// <summary>O_PATH: resolves a path without opening the file.</summary>
    internal const int PathOnly = 0x200000;

    /// <summary>AT_FDCWD: the directory argument for a path that is relative to the working directory.</summary>
    internal const int WorkingDirectory = -100;

    internal const int Kill = 9;
    internal const int Terminate = 15;
    internal const int SignalMax = 64;

    internal static int Error => Marshal.GetLastPInvokeError();

    internal static nint Call(
        SystemCall call,
        nint a = 0,
        nint b = 0,
        nint c = 0,
        nint d = 0,
        nint e = 0,
        nint f = 0
    ) => Invoke((nint)call, a, b, c, d, e, f);

    /// <summary>Opens a file with close-on-exec, so that child processes do not inherit it.</summary>
    internal static int Open(string path, int flags)
    {
        // Mode 0644 before the umask, as SQLite uses.
        const int Mode = 0x1A4;
        nint text = Marshal.StringToCoTaskMemUTF8(path);
        nint file = Call(SystemCall.OpenAt, WorkingDirectory, text, flags | CloseOnExecute, Mode);
        int error = Error;
        Marshal.FreeCoTaskMem(text);
        return file >= 0 ? (int)file : throw new IOException($"Could not open {path}: {Describe(error)}.");
    }

    /// <summary>
    /// Duplicates another process's descriptor of a file, or returns -1. A container may forbid pidfd_getfd(2).
    /// </summary>
    internal static int Duplicate(int process, int descriptor, FileIdentity file)
    {
        nint owner = Call(SystemCall.OpenProcess, process);
        int copy = (int)Call(SystemCall.GetDescriptor, owner, descriptor);
        Call(SystemCall.Close, owner);
        if (copy >= 0 && Examine(copy).Identity != file)
        {
            Call(SystemCall.Close, copy);
            return -1;
        }

        return copy;
    }

    /// <summary>Fills the buffer from an offset, using zeros past the end of the file.</summary>
    internal static void Read(int file, Span<byte> to, long offset)
    {
        if (!TryRead(file, to, offset))
        {
            throw new IOException($"Could not read a database file: {Describe(Error)}.");
        }
    }

    /// <summary>
    /// Like <see cref="Read"/>, but returns false on error. For /proc files, which become unreadable when their process
    /// exits.
    /// </summary>
    internal static bool TryRead(int file, Span<byte> to, long offset)
    {
        while (to.Length > 0)
        {
            nint read;
            fixed (byte* start = to)
            {
                read = Call(SystemCall.ReadAt, file, (nint)start, to.Length, (nint)offset);
            }

            if (read == 0)
            {
                to.Clear();
            }
            else if (read < 0 && Error != Interrupted)
            {
                return false;
            }

            to = read == 0 ? [] : to[(int)Math.Max(0, read)..];
            offset += Math.Max(0, read);
        }

        return true;
    }

    /// <summary>Reads the first bytes of a small file in /proc.</summary>
    /// <param name="path">The null-terminated path.</param>
    /// <param name="to">The destination, which is padded with zeros.</param>
    internal static bool TryReadStart(ReadOnlySpan<byte> path, Span<byte> to)
    {
        fixed (byte* text = path)
        {
            int file = (int)Call(SystemCall.Open, (nint)text, CloseOnExecute);
            bool isRead = file >= 0 && TryRead(file, to, 0);
            if (file >= 0)
            {
                Call(SystemCall.Close, file);
            }

            return isRead;
        }
    }

    /// <summary>Gets the status of the file at a path. Returns false if it does not exist or is inaccessible.</summary>
    /// <param name="path">The null-terminated path.</param>
    /// <param name="isLink">Whether to examine a symbolic link itself instead of its target.</param>
    /// <param name="file">The file's status.</param>
    internal static bool TryExamine(ReadOnlySpan<byte> path, bool isLink, out FileStatus file)
    {
        fixed (byte* text = path)
        fixed (FileStatus* found = &file)
        {
            *found = default;
            return Call(isLink ? SystemCall.LinkStatus : SystemCall.Status, (nint)text, (nint)found) == 0;
        }
    }

    /// <summary>Reads the target of a symbolic link. Returns its length, or -1 on error or if it doesn't fit.</summary>
    /// <param name="path">The null-terminated path.</param>
    /// <param name="to">The destination, which gets a null terminator too.</param>
    internal static int ReadLink(ReadOnlySpan<byte> path, Span<byte> to)
    {
        fixed (byte* text = path)
        fixed (byte* start = to)
        {
            int length = (int)Call(SystemCall.ReadLink, (nint)text, (nint)start, to.Length);
            if (length < 0 || length == to.Length)
            {
                return -1;
            }

            to[length] = 0;
            return length;
        }
    }

    /// <summary>Returns the name of a file's owner, or the user id if /etc/passwd does not list it.</summary>
    internal static string FindOwner(string path)
    {
        TryExamine(Encoding.UTF8.GetBytes($"{path}\0"), isLink: false, out FileStatus file);
        string[]? user = File.ReadLines("/etc/passwd")
            .Select(static line => line.Split(':'))
            .FirstOrDefault(fields => fields.Length > 2 && fields[2] == $"{file.User}");
        return user?[0] ?? $"user {file.User}";
    }

    internal static FileStatus Examine(int file)
    {
        FileStatus status = default;
        return Call(SystemCall.FileStatus, file, (nint)(&status)) == 0
            ? status
            : throw new IOException($"Could not get the status of a file (fstat): {Describe(Error)}.");
    }

    /// <summary>Returns <c>f_flags</c> of statfs(2) for a descriptor, or 0 on error.</summary>
    internal static long ReadMountFlags(int descriptor)
    {
        long* status = stackalloc long[15];
        return Call(SystemCall.OpenFileSystemStatus, descriptor, (nint)status) == 0 ? status[10] : 0;
    }

    /// <summary>Returns whether this user may enter a directory, given a descriptor that another user opened.</summary>
    internal static bool MayEnter(int directory)
    {
        const int Execute = 1;
        fixed (byte* itself = "."u8)
        {
            return Call(SystemCall.AccessAt, directory, (nint)itself, Execute) == 0;
        }
    }

    /// <summary>
    /// Returns whether the calling thread may write to the file or directory at a null-terminated path.
    /// </summary>
    internal static bool MayWrite(ReadOnlySpan<byte> path)
    {
        const int WriteAccess = 2;
        fixed (byte* text = path)
        {
            return Call(SystemCall.AccessAt, WorkingDirectory, (nint)text, WriteAccess) == 0;
        }
    }

    /// <summary>Writes with a single call, ignoring errors and partial writes.</summary>
    internal static void Write(int file, ReadOnlySpan<byte> text)
    {
        fixed (byte* start = text)
        {
            Call(SystemCall.Write, file, (nint)start, text.Length);
        }
    }

    /// <summary>
    /// Returns whether this process is in the terminal's foreground process group, which receives signals such as
    /// Ctrl+C.
    /// </summary>
    internal static bool IsInForeground()
    {
        const int GetGroup = 0x540F;
        int group = 0;
        return Call(SystemCall.Control, 0, GetGroup, (nint)(&group)) == 0 && group == Call(SystemCall.Group);
    }

    /// <summary>Terminates this process with a signal's default action.</summary>
    internal static void EndBy(int signal)
    {
        RestoreDefaultAction(signal);
        Call(SystemCall.Kill, Environment.ProcessId, signal);
    }

    /// <summary>Removes the handler of a signal.</summary>
    internal static void RestoreDefaultAction(int signal)
    {
        const int MaskSize = 8;
        byte* defaultAction = stackalloc byte[32];
        new Span<byte>(defaultAction, 32).Clear();
        Call(SystemCall.SignalAction, signal, (nint)defaultAction, 0, MaskSize);
    }

    internal static string Describe(int error) => Marshal.GetPInvokeErrorMessage(error);

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial nint Invoke(nint number, nint a, nint b, nint c, nint d, nint e, nint f);
}
