using System.Runtime.InteropServices;

namespace Graft.Supervisor;

/// <summary>
/// The seccomp filter for the application and its child processes. The filter forwards to the supervisor the system
/// calls that can write to or replace a database file. docs/internals/supervisor.md lists them.
/// </summary>
internal sealed unsafe class CallFilter
{
    // Constants from seccomp(2) and the layout of struct seccomp_data, plus the offset of the first page in a WAL file.
    private const uint Allow = 0x7FFF0000;
    private const uint Notify = 0x7FC00000;
    private const uint Fail = 0x00050000;
    private const uint ArchitectureX64 = 0xC000003E;
    private const uint NumbersOfX32 = 0x40000000;

    private const int NumberOffset = 0;
    private const int ArchitectureOffset = 4;
    private const int FirstPage = 32 + FrameHeader.Size;

    private readonly List<Instruction> _code = [];

    /// <param name="pageSizes">The page sizes of the databases.</param>
    internal CallFilter(IEnumerable<int> pageSizes)
    {
        // 32-bit programs use different system call numbers. Intercept them so that the supervisor can log that they
        // are unsupported.
        Load(ArchitectureOffset);
        Unless(ArchitectureX64, Notify);
        Load(NumberOffset);
        Add(Code.JumpIfAtLeast, NumbersOfX32, 0, 1);
        Return(Fail | Linux.NoSystemCall);

        // Linux AIO and io_uring queue writes in memory, where no filter sees them. When these calls fail, applications
        // fall back to ordinary system calls.
        SystemCall[] unsupported =
        [
            SystemCall.AsyncSetup,
            SystemCall.RingSetup,
            SystemCall.RingEnter,
            SystemCall.RingRegister,
        ];
        foreach (SystemCall call in unsupported)
        {
            If((uint)call, Fail | Linux.NoSystemCall);
        }

        uint[] sizes = [.. pageSizes.Distinct().Select(size => (uint)size)];
        For(SystemCall.Write, () => AddWrite(sizes));
        For(SystemCall.WriteAt, () => AddWriteAt(sizes, isVector: false));
        For(SystemCall.WriteVectorAt, () => AddWriteAt(sizes, isVector: true));
        For(SystemCall.WriteVectorAt2, () => AddWriteAt(sizes, isVector: true));
        For(SystemCall.Map, AddMap);
        For(SystemCall.Control, AddControl);
        For(SystemCall.FileControl, AddFileControl);
        For(SystemCall.Allocate, AddAllocate);
        For(SystemCall.Open, () => AddOpen(1, Notify));
        For(SystemCall.OpenAt, () => AddOpen(2, Notify));
        For(SystemCall.OpenByHandle, () => AddOpen(2, Fail | Linux.NotPermitted));
        (SystemCall Call, int Descriptor)[] ifWatched =
        [
            (SystemCall.WriteVector, 0),
            (SystemCall.SendFile, 0),
            (SystemCall.Splice, 2),
            (SystemCall.CopyFileRange, 2),
            (SystemCall.Duplicate, 0),
            (SystemCall.Duplicate2, 0),
            (SystemCall.Duplicate3, 0),
        ];
        foreach ((SystemCall call, int descriptor) in ifWatched)
        {
            For(call, () => AddIfWatched(descriptor));
        }

        SystemCall[] always =
        [
            SystemCall.OpenAt2,
            SystemCall.Create,
            SystemCall.Truncate,
            SystemCall.FileTruncate,
            SystemCall.Unlink,
            SystemCall.UnlinkAt,
            SystemCall.Rename,
            SystemCall.RenameAt,
            SystemCall.RenameAt2,
            SystemCall.Link,
            SystemCall.LinkAt,
            SystemCall.Flush,
            SystemCall.FlushData,
        ];
        foreach (SystemCall call in always)
        {
            If((uint)call, Notify);
        }

        Return(Allow);
    }

    private enum Code : ushort
    {
        Return = 0x06,
        LoadWord = 0x20,
        And = 0x54,
        LoadStored = 0x60,
        Store = 0x02,
        Subtract = 0x14,
        Divide = 0x34,
        Multiply = 0x24,
        CopyToIndex = 0x07,
        JumpIfEqual = 0x15,
        JumpIfEqualIndex = 0x1D,
        JumpIfAtLeast = 0x35,
        JumpIfSet = 0x45,
    }

    /// <summary>
    /// Installs the filter on the calling thread. All processes started from that thread inherit the filter. Returns
    /// the descriptor on which intercepted calls arrive.
    /// </summary>
    internal int Install()
    {
        const int SetFilter = 1;
        const int NewListener = 8;
        const int WaitKillable = 32;
        const int NoNewPrivileges = 38;

        Span<Instruction> code = CollectionsMarshal.AsSpan(_code);
        fixed (Instruction* start = code)
        {
            var program = new Program { Length = (ushort)code.Length, Code = start };
            nint listener = Linux.Call(SystemCall.Filter, SetFilter, NewListener | WaitKillable, (nint)(&program));

            // Set no_new_privs only if needed. A privileged supervisor can leave the flag unset, so that sudo and other
            // setuid programs keep working in the application.
            if (listener < 0 && Linux.Error == Linux.AccessDenied)
            {
                Linux.Call(SystemCall.ProcessControl, NoNewPrivileges, 1);
                listener = Linux.Call(SystemCall.Filter, SetFilter, NewListener | WaitKillable, (nint)(&program));
            }

            // Linux before 5.19 lacks WaitKillable, so there a signal interrupts a suspended call.
            if (listener < 0 && Linux.Error == Linux.Invalid)
            {
                listener = Linux.Call(SystemCall.Filter, SetFilter, NewListener, (nint)(&program));
            }

            return listener >= 0
                ? (int)listener
                : throw new IOException(
                    "Could not install the seccomp filter that intercepts the application's writes: "
                        + $"{Linux.Describe(Linux.Error)}. "
                        + "graft run requires Linux 5.5 or later, and a container must allow seccomp user "
                        + "notifications."
                );
        }
    }

    // write(2) has no offset argument. On a descriptor outside WatchedDescriptors, intercept the call if the length
    // equals a page size.
    private void AddWrite(uint[] pageSizes)
    {
        AllowFrameHeader();
        NotifyIfWatched(0);
        LoadArgument(2);
        foreach (uint pageSize in pageSizes)
        {
            If(pageSize, Notify);
        }

        Return(Allow);
    }

    // On a descriptor outside WatchedDescriptors, intercept the call if the offset is that of a WAL page and the length
    // equals the page size. The length of a vectored write is in the application's memory, which the filter can't read,
    // so only the offset is checked. Frame n of the WAL begins at 32 + (n - 1) * (24 + page size), and the page starts
    // 24 bytes later.
    private void AddWriteAt(uint[] pageSizes, bool isVector)
    {
        if (!isVector)
        {
            AllowFrameHeader();
        }

        NotifyIfWatched(0);
        foreach (uint pageSize in pageSizes)
        {
            if (isVector)
            {
                NotifyIfPageOffset(pageSize);
            }
            else
            {
                LoadArgument(2);
                When(pageSize, () => NotifyIfPageOffset(pageSize));
            }
        }

        Return(Allow);
    }

    // The filter computes with 32 bits, so the supervisor checks offsets beyond 4 GiB.
    private void NotifyIfPageOffset(uint pageSize)
    {
        LoadArgument(3, isHigh: true);
        Unless(0, Notify);
        LoadArgument(3);
        Add(Code.Subtract, FirstPage);
        Add(Code.Store, 0);
        Add(Code.Divide, pageSize + FrameHeader.Size);
        Add(Code.Multiply, pageSize + FrameHeader.Size);
        Add(Code.CopyToIndex, 0);
        Add(Code.LoadStored, 0);
        Add(Code.JumpIfEqualIndex, 0, 0, 1);
        Return(Notify);
    }

    // Half of SQLite's writes are frame headers, which commit nothing without their page.
    private void AllowFrameHeader()
    {
        LoadArgument(2);
        If(FrameHeader.Size, Allow);
    }

    private void AddMap()
    {
        const uint Shared = 1;
        LoadArgument(3);
        AllowUnlessFlag(Shared);
        AddIfWatched(4);
    }

    // ioctl requests that take an argument (_IOC_WRITE) can clone, swap or zero extents.
    private void AddControl()
    {
        const uint TakesArgument = 0x40000000;
        LoadArgument(1);
        AllowUnlessFlag(TakesArgument);
        AddIfWatched(0);
    }

    // Intercepts the fcntl commands F_DUPFD (0) and F_DUPFD_CLOEXEC (1030).
    private void AddFileControl()
    {
        LoadArgument(1);
        When(0, () => NotifyIfWatched(0));
        LoadArgument(1);
        When(1030, () => NotifyIfWatched(0));
        Return(Allow);
    }

    // Any mode other than FALLOC_FL_KEEP_SIZE can zero or move data.
    private void AddAllocate()
    {
        const uint KeepSize = 1;
        LoadArgument(1);
        AllowUnlessFlag(~KeepSize);
        Return(Notify);
    }

    private void AddOpen(int flags, uint action)
    {
        LoadArgument(flags);
        AllowUnlessFlag(Linux.Truncate | Linux.WriteOnly | Linux.ReadWrite);
        Add(Code.And, Linux.CreateNew);
        Unless(Linux.CreateNew, action);
        Return(Allow);
    }

    private void AddIfWatched(int descriptor)
    {
        NotifyIfWatched(descriptor);
        Return(Allow);
    }

    private void NotifyIfWatched(int descriptor)
    {
        LoadArgument(descriptor);
        Add(Code.And, ~(uint)(WatchedDescriptors.Count - 1));
        If(WatchedDescriptors.First, Notify);
    }

    private void AllowUnlessFlag(uint flags)
    {
        Add(Code.JumpIfSet, flags, 1, 0);
        Return(Allow);
    }

    // Adds instructions that run for one system call only. Every path through them must return.
    private void For(SystemCall call, Action add) => When((uint)call, add);

    // Adds instructions that run only if the loaded word has this value.
    private void When(uint value, Action add)
    {
        int jump = _code.Count;
        Add(Code.JumpIfEqual, value);
        add();
        _code[jump] = _code[jump] with { No = checked((byte)(_code.Count - jump - 1)) };
    }

    private void If(uint value, uint action)
    {
        Add(Code.JumpIfEqual, value, 0, 1);
        Return(action);
    }

    private void Unless(uint value, uint action)
    {
        Add(Code.JumpIfEqual, value, 1, 0);
        Return(action);
    }

    private void Return(uint action) => Add(Code.Return, action);

    private void Load(int offset) => Add(Code.LoadWord, (uint)offset);

    private void LoadArgument(int index, bool isHigh = false) => Load(16 + (8 * index) + (isHigh ? 4 : 0));

    private void Add(Code code, uint value, byte yes = 0, byte no = 0) =>
        _code.Add(
            new Instruction
            {
                Code = (ushort)code,
                Yes = yes,
                No = no,
                Value = value,
            }
        );

    private struct Instruction
    {
        internal ushort Code;
        internal byte Yes;
        internal byte No;
        internal uint Value;
    }

    private struct Program
    {
        internal ushort Length;
        internal Instruction* Code;
    }
}
