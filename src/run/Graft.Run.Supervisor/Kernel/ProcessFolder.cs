using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Globalization;

namespace Graft.Run.Supervisor;

/// <summary>
/// Reads process information from /proc without allocating per process, because a garbage collection would delay
/// commits.
/// </summary>
internal static unsafe class ProcessFolder
{
    /// <summary>The maximum length of a path from <see cref="WritePath"/>.</summary>
    internal const int PathMax = 64;

    private const int StatusBytes = 256;

    /// <summary>Writes a null-terminated path such as /proc/12/fd/3.</summary>
    /// <param name="path">The destination.</param>
    /// <param name="process">The process id.</param>
    /// <param name="name">
    /// The entry in the process's directory, with a leading slash, and a trailing one if a descriptor follows.
    /// </param>
    /// <param name="descriptor">A descriptor number, or -1 for none.</param>
    internal static void WritePath(Span<byte> path, int process, ReadOnlySpan<byte> name, int descriptor = -1)
    {
        "/proc/"u8.CopyTo(path);
        int length = "/proc/".Length;
        process.TryFormat(path[length..], out int digits, provider: CultureInfo.InvariantCulture);
        length += digits;
        name.CopyTo(path[length..]);
        length += name.Length;
        if (descriptor >= 0)
        {
            descriptor.TryFormat(path[length..], out digits, provider: CultureInfo.InvariantCulture);
            length += digits;
        }

        path[length] = 0;
    }

    /// <summary>
    /// Lists the numeric entries of a directory: process ids, or one process's descriptors. The list is empty if the
    /// directory is inaccessible.
    /// </summary>
    /// <param name="path">The null-terminated path.</param>
    /// <param name="numbers">The destination, which is cleared first.</param>
    internal static void ReadNumbers(ReadOnlySpan<byte> path, List<int> numbers)
    {
        numbers.Clear();
        ReadNames(path, numbers, static (name, found) =>
        {
            if (Utf8Parser.TryParse(name, out int number, out _))
            {
                found.Add(number);
            }
        });
    }

    /// <summary>Passes each name in the directory at a null-terminated path to a callback.</summary>
    internal static void ReadNames<TState>(ReadOnlySpan<byte> path, TState state, ReadOnlySpanAction<byte, TState> add)
    {
        const int NameOffset = 19;
        const int LengthOffset = 16;
        const int Size = 16 << 10;
        byte* buffer = stackalloc byte[Size];
        nint folder;
        fixed (byte* text = path)
        {
            folder = Linux.Call(SystemCall.Open, (nint)text, Linux.DirectoryOnly | Linux.CloseOnExecute);
        }

        while (folder >= 0 && Linux.Call(SystemCall.ReadFolder, folder, (nint)buffer, Size) is > 0 and nint length)
        {
            for (var entries = new ReadOnlySpan<byte>(buffer, (int)length); !entries.IsEmpty; )
            {
                int size = BinaryPrimitives.ReadUInt16LittleEndian(entries[LengthOffset..]);
                ReadOnlySpan<byte> name = entries[NameOffset..size];
                add(name[..name.IndexOf((byte)0)], state);
                entries = entries[size..];
            }
        }

        if (folder >= 0)
        {
            Linux.Call(SystemCall.Close, folder);
        }
    }

    /// <summary>Lists the descriptors ("/fd") or the threads ("/task") of a process in a new list.</summary>
    internal static List<int> ListNumbers(int process, ReadOnlySpan<byte> name)
    {
        Span<byte> path = stackalloc byte[PathMax];
        List<int> numbers = [];
        WritePath(path, process, name);
        ReadNumbers(path, numbers);
        return numbers;
    }

    /// <summary>Gets the status of the file that a process has open under a descriptor.</summary>
    internal static bool TryExamine(int process, int descriptor, out FileStatus file)
    {
        Span<byte> path = stackalloc byte[PathMax];
        WritePath(path, process, "/fd/"u8, descriptor);
        return Linux.TryExamine(path, isLink: false, out file);
    }

    /// <summary>Returns whether a process has no descriptor with this number.</summary>
    internal static bool IsFree(int process, int descriptor) =>
        !TryExamineLink(process, descriptor, out _) && Linux.Error == Linux.NoEntry;

    /// <summary>Returns whether a descriptor is known to be read-only.</summary>
    internal static bool IsReadOnly(int process, int descriptor) =>
        TryExamineLink(process, descriptor, out FileStatus link) && !link.IsOwnerWritable;

    /// <summary>Returns whether a thread belongs to a process. This needs no permission to inspect either.</summary>
    internal static bool HasThread(int process, int thread)
    {
        Span<byte> path = stackalloc byte[PathMax];
        WritePath(path, process, "/task/"u8, thread);
        return process == thread || Linux.TryExamine(path, isLink: false, out _);
    }

    /// <summary>Returns whether the supervisor isn't permitted to inspect a thread.</summary>
    internal static bool IsHidden(int thread)
    {
        Span<byte> path = stackalloc byte[PathMax];
        WritePath(path, thread, "/ns/mnt"u8);
        return !Linux.TryExamine(path, isLink: false, out _) && Linux.Error == Linux.AccessDenied;
    }

    /// <summary>Reads the file position and the open flags of a process's descriptor.</summary>
    internal static bool TryReadPosition(int process, int descriptor, out long position, out int flags)
    {
        Span<byte> path = stackalloc byte[PathMax];
        Span<byte> text = stackalloc byte[64];
        WritePath(path, process, "/fdinfo/"u8, descriptor);
        bool isRead = Linux.TryReadStart(path, text);
        flags = ParseOctal(Field(text, "flags:\t"u8));
        return Utf8Parser.TryParse(Field(text, "pos:\t"u8), out position, out _) && isRead;
    }

    /// <summary>Returns whether a descriptor is a Unix socket with descriptors that are still to be received.</summary>
    internal static bool HasQueuedDescriptors(int process, int descriptor)
    {
        // unix_show_fdinfo in net/unix/af_unix.c prints their number.
        Span<byte> path = stackalloc byte[PathMax];
        Span<byte> text = stackalloc byte[128];
        WritePath(path, process, "/fdinfo/"u8, descriptor);
        return Linux.TryReadStart(path, text) && Field(text, "scm_fds: "u8) is [not (byte)'0', ..];
    }

    /// <summary>Opens the file of a process's descriptor again, without blocking. Returns -1 on error.</summary>
    internal static int Reopen(int process, int descriptor, int flags)
    {
        byte* path = stackalloc byte[PathMax];
        WritePath(new Span<byte>(path, PathMax), process, "/fd/"u8, descriptor);
        return (int)Linux.Call(SystemCall.Open, (nint)path, flags | Linux.DoNotWait | Linux.CloseOnExecute);
    }

    /// <summary>Returns false if a thread has exited, or is blocked outside a call with this number.</summary>
    internal static bool MayBeInCall(int thread, int number)
    {
        // For a thread that isn't blocked, the file contains only "running" (proc_pid_syscall(5)).
        Span<byte> path = stackalloc byte[PathMax];
        Span<byte> text = stackalloc byte[8];
        WritePath(path, thread, "/syscall"u8);
        return Linux.TryReadStart(path, text)
            ? !Utf8Parser.TryParse(text, out int current, out _) || current == number
            : IsActive(thread);
    }

    /// <summary>Returns a soft limit by its label in /proc/PID/limits, or null if it is unlimited or unknown.</summary>
    internal static ulong? ReadSoftLimit(int process, ReadOnlySpan<byte> label)
    {
        Span<byte> path = stackalloc byte[PathMax];
        Span<byte> limits = stackalloc byte[2048];
        WritePath(path, process, "/limits"u8);
        return
            Linux.TryReadStart(path, limits)
            && Utf8Parser.TryParse(Field(limits, label).TrimStart((byte)' '), out ulong limit, out _)
            ? limit
            : null;
    }

    /// <summary>Returns the identity of a thread's mount namespace.</summary>
    internal static FileIdentity ReadMountNamespace(int thread)
    {
        Span<byte> path = stackalloc byte[PathMax];
        WritePath(path, thread, "/ns/mnt"u8);
        Linux.TryExamine(path, isLink: false, out FileStatus status);
        return status.Identity;
    }

    /// <summary>Returns the rest of the line that contains a label, or nothing if there is no such line.</summary>
    internal static ReadOnlySpan<byte> Field(ReadOnlySpan<byte> text, ReadOnlySpan<byte> label)
    {
        ReadOnlySpan<byte> rest = text.IndexOf(label) is >= 0 and int start ? text[(start + label.Length)..] : [];
        return rest[..Math.Max(0, rest.IndexOf((byte)'\n'))];
    }

    internal static int ParseOctal(ReadOnlySpan<byte> digits)
    {
        int value = 0;
        foreach (byte digit in digits)
        {
            value = (value << 3) | (digit & 7);
        }

        return value;
    }

    /// <summary>Returns the parent of a process, or 0 if either has exited.</summary>
    internal static int ReadParent(int process) =>
        ReadStatus(process, stackalloc byte[StatusBytes]) is [_, _, .. var rest]
        && Utf8Parser.TryParse(rest, out int parent, out _)
            ? parent
            : 0;

    /// <summary>Returns whether a thread is runnable or in an uninterruptible wait, as for the disk.</summary>
    internal static bool IsActive(int thread) =>
        ReadStatus(thread, stackalloc byte[StatusBytes]) is [(byte)'R' or (byte)'D', ..];

    private static bool TryExamineLink(int process, int descriptor, out FileStatus link)
    {
        Span<byte> path = stackalloc byte[PathMax];
        WritePath(path, process, "/fd/"u8, descriptor);
        return Linux.TryExamine(path, isLink: true, out link);
    }

    // Returns the fields from the state on. The format is "12 (a name) S 1 ...", and the name may contain any
    // character.
    private static ReadOnlySpan<byte> ReadStatus(int process, Span<byte> buffer)
    {
        Span<byte> path = stackalloc byte[PathMax];
        WritePath(path, process, "/stat"u8);
        return Linux.TryReadStart(path, buffer) && buffer.LastIndexOf((byte)')') is > 0 and int end
            ? buffer[(end + ") ".Length)..]
            : [];
    }
}
