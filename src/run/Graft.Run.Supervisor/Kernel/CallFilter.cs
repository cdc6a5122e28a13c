using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>
/// The seccomp filter for the application and its child processes. The filter forwards to the supervisor the system
/// calls that can write to a database, or create or remove a file. docs/internals/supervisor.md lists them.
/// </summary>
internal sealed unsafe class CallFilter
{
    // Constants from seccomp(2) and the layout of struct seccomp_data.
    private const uint Allow = 0x7FFF0000;
    private const uint Notify = 0x7FC00000;
    private const uint Fail = 0x00050000;
    private const uint NumbersOfX32 = 0x40000000;

    private const int NumberOffset = 0;
    private const int ArchitectureOffset = 4;
    private const int InstructionOffset = 8;

    private readonly List<Instruction> _code = [];
    private readonly bool _tracksWrites;

    /// <param name="spawnPath">
    /// The address of the path with which the supervisor starts processes. Only an <c>execve</c> with this address is
    /// intercepted, so that the new process can be traced from its first instruction.
    /// </param>
    /// <param name="tracksWrites">Whether to intercept the writes to ordinary replicated files too.</param>
    /// <param name="isTraced">Whether a tracer is expected.</param>
    internal CallFilter(ulong spawnPath, bool tracksWrites, bool isTraced)
    {
        _tracksWrites = tracksWrites;

        // 32-bit programs use different system call numbers. Intercept them so that the supervisor can log that they
        // are unsupported.
        Load(ArchitectureOffset);
        Unless(Notification.ArchitectureX64, Notify);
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

        if (tracksWrites)
        {
            AddSyncs();
            AddStreams();
            AddProtections();
        }

        if (tracksWrites && isTraced)
        {
            AddSandboxes();
        }
        else if (tracksWrites)
        {
            // Only a tracer can add the SendFilter later, to just the processes that need it.
            If((uint)SystemCall.SendMessage, Notify);
            If((uint)SystemCall.SendMessages, Notify);
            AddClones();
        }

        For(SystemCall.Write, AddWrite);
        For(SystemCall.WriteAt, AddPositionedWrite);
        For(SystemCall.Execute, () => AddExecute(spawnPath));
        For(SystemCall.ProcessControl, AddProcessControl);
        For(SystemCall.Map, AddMap);
        For(SystemCall.Control, AddControl);
        For(SystemCall.FileControl, AddFileControl);
        For(SystemCall.Allocate, AddAllocate);
        For(SystemCall.Open, () => AddOpen(1, Notify));
        For(SystemCall.OpenAt, () => AddOpen(2, Notify));
        For(SystemCall.OpenByHandle, () => AddOpen(2, Fail | Linux.NotPermitted));
        (SystemCall Call, int Descriptor)[] ifTracked =
        [
            (SystemCall.WriteVector, 0),
            (SystemCall.SendFile, 0),
            (SystemCall.Splice, 2),
            (SystemCall.Duplicate, 0),
            (SystemCall.Duplicate2, 0),
            (SystemCall.Duplicate3, 0),
        ];
        foreach ((SystemCall call, int descriptor) in ifTracked)
        {
            For(call, () => AddIfTracked(descriptor));
        }

        SystemCall[] always =
        [
            SystemCall.WriteVectorAt,
            SystemCall.WriteVectorAt2,
            SystemCall.CopyFileRange,
            SystemCall.OpenAt2,
            SystemCall.Create,
            SystemCall.Truncate,
            SystemCall.FileTruncate,
            SystemCall.Unlink,
            SystemCall.UnlinkAt,
            SystemCall.RemoveDirectory,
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
        JumpIfEqual = 0x15,
        JumpIfAtLeast = 0x35,
        JumpIfSet = 0x45,
    }

    /// <summary>Returns whether the filter intercepts a call, by interpreting the filter's program.</summary>
    internal bool Notifies(in Notification call)
    {
        // The filter's input, struct seccomp_data, starts at the call's number.
        const int DataOffset = 16;
        ReadOnlySpan<byte> data = MemoryMarshal.AsBytes(new ReadOnlySpan<Notification>(in call))[DataOffset..];
        uint word = 0;
        for (int next = 0; ; next++)
        {
            Instruction instruction = _code[next];
            switch ((Code)instruction.Code)
            {
                case Code.Return:
                    return instruction.Value == Notify;
                case Code.LoadWord:
                    word = BitConverter.ToUInt32(data[(int)instruction.Value..]);
                    break;
                case Code.JumpIfEqual:
                    next += word == instruction.Value ? instruction.Yes : instruction.No;
                    break;
                case Code.JumpIfAtLeast:
                    next += word >= instruction.Value ? instruction.Yes : instruction.No;
                    break;
                case Code.JumpIfSet:
                    next += (word & instruction.Value) != 0 ? instruction.Yes : instruction.No;
                    break;
            }
        }
    }

    /// <summary>
    /// Installs the filter on the calling thread. All processes started from that thread inherit the filter. Returns
    /// the descriptor on which intercepted calls arrive.
    /// </summary>
    internal int Install()
    {
        const int NoNewPrivileges = 38;
        return Install(SetFilter, static () => Linux.Call(SystemCall.ProcessControl, NoNewPrivileges, 1));
    }

    /// <summary>Installs a filter with the flags and privileges that the kernel allows.</summary>
    /// <param name="setFilter">Calls seccomp(2) with these flags. Returns a descriptor or the negated errno.</param>
    /// <param name="forbidNewPrivileges">Sets no_new_privs.</param>
    internal static int Install(Func<int, int> setFilter, Action forbidNewPrivileges)
    {
        const int NewListener = 8;
        const int WaitKillable = 32;

        int flags = NewListener | WaitKillable;
        int listener = setFilter(flags);

        // Linux before 5.19 lacks WaitKillable, so there a signal interrupts a suspended call. The kernel checks the
        // flags before the privileges (seccomp_set_mode_filter in kernel/seccomp.c).
        if (listener == -Linux.Invalid)
        {
            flags = NewListener;
            listener = setFilter(flags);
        }

        // Set no_new_privs only if needed. A privileged supervisor can leave the flag unset, so that sudo and other
        // setuid programs keep working in the application.
        if (listener == -Linux.AccessDenied)
        {
            forbidNewPrivileges();
            listener = setFilter(flags);
        }

        if (listener >= 0)
        {
            return listener;
        }

        // EBUSY means that an inherited filter has a listener (has_duplicate_listener in kernel/seccomp.c). WSL 2
        // installs one for mirrored networking (https://github.com/microsoft/WSL/issues/9548).
        string advice =
            listener == -Linux.Busy
                ? "Another seccomp listener already supervises this process, and Linux allows only one. Under WSL 2, "
                    + "remove networkingMode=mirrored from .wslconfig, and run wsl --shutdown. Otherwise, start graft "
                    + "run outside the sandbox, container or other graft run that has the listener."
                : "graft run requires Linux 5.9 or later, and a container must allow seccomp user notifications.";
        throw new IOException(
            "Could not install the seccomp filter that intercepts the application's writes: "
                + $"{Linux.Describe(-listener)}. {advice}"
        );
    }

    private int SetFilter(int flags)
    {
        const int SetModeFilter = 1;
        Span<Instruction> code = CollectionsMarshal.AsSpan(_code);
        fixed (Instruction* start = code)
        {
            var program = new Program { Length = (ushort)code.Length, Code = start };
            nint listener = Linux.Call(SystemCall.Filter, SetModeFilter, flags, (nint)(&program));
            return listener >= 0 ? (int)listener : -Linux.Error;
        }
    }

    // MS_ASYNC has no effect on Linux (NOTES in msync(2)).
    private void AddSyncs()
    {
        const uint Synchronous = 4;
        If((uint)SystemCall.FlushAll, Notify);
        If((uint)SystemCall.FlushFileSystem, Notify);
        If((uint)SystemCall.FlushRange, Notify);
        If((uint)SystemCall.LandlockRestrict, Notify);

        // This call can give a synchronous descriptor a number whose writes aren't intercepted.
        If((uint)SystemCall.GetDescriptor, Notify);
        Before(SystemCall.Control, () =>
        {
            LoadArgument(1);
            If(SyncAttributes.SetFlags, Notify);
            If(SyncAttributes.SetExtendedFlags, Notify);
        });
        For(SystemCall.FlushMemory, () =>
        {
            LoadArgument(2);
            AllowUnlessFlag(Synchronous);
            Return(Notify);
        });
    }

    // These calls can make a watched mapping writable, or move it out of the range.
    private void AddProtections()
    {
        const uint Writable = 2;
        SystemCall[] calls = [SystemCall.Protect, SystemCall.ProtectWithKey, SystemCall.Remap];
        foreach (SystemCall call in calls)
        {
            For(call, () =>
            {
                if (call != SystemCall.Remap)
                {
                    LoadArgument(2);
                    AllowUnlessFlag(Writable);
                }

                LoadArgument(0, isHigh: true);
                NotifyIfIn([WatchedAddresses.HighWords]);
                Return(Allow);
            });
        }
    }

    // The SendFilter must distinguish the application's own filters from itself.
    private void AddSandboxes()
    {
        If((uint)SystemCall.Filter, Notify);
        Before(SystemCall.ProcessControl, () =>
        {
            LoadArgument(0);
            If(SendFilter.SetSeccomp, Notify);
        });
    }

    // A shell can redirect stdout and stderr to a replicated file. Lines of output aren't intercepted, but bulk writes
    // are, and so is every call that could make a stream overwrite data.
    private void AddStreams()
    {
        const uint Bulk = ~4095U;
        const uint FromCurrent = 1;
        SystemCall[] calls =
        [
            SystemCall.WriteAt,
            SystemCall.SendFile,
            SystemCall.Duplicate,
            SystemCall.Duplicate2,
            SystemCall.Duplicate3,
        ];
        foreach (SystemCall call in calls)
        {
            Before(call, () => NotifyIfStream(0));
        }

        Before(SystemCall.Write, () =>
        {
            LoadArgument(0);
            When(1, () =>
            {
                LoadArgument(2);
                When(Bulk, () => Return(Notify), Code.JumpIfSet);
            });
        });
        Before(SystemCall.Seek, () =>
        {
            LoadArgument(2);
            When(FromCurrent, () =>
            {
                LoadArgument(1);
                If(0, Allow);
            });
            NotifyIfStream(0);
        });
    }

    // Sockets use this call too, so only the lengths that a SQLite without pwrite needs for a commit are intercepted: a
    // frame's header, a journal's zeroed header, the WAL's header, and a page.
    private void AddWrite()
    {
        const uint JournalHeader = 28;
        NotifyIfTracked(0);
        LoadArgument(2);
        If(FrameHeader.Size, Notify);
        If(JournalHeader, Notify);
        If(WalReader.HeaderSize, Notify);
        for (uint page = 512; DatabaseHeader.IsPageSize((int)page); page *= 2)
        {
            If(page, Notify);
        }

        Return(Allow);
    }

    // The page numbers and checksums of a journal commit nothing, nor do the single bytes that extend a file.
    private void AddPositionedWrite()
    {
        const uint JournalField = 4;
        NotifyIfTracked(0);
        LoadArgument(2);
        If(JournalField, Allow);
        If(1, Allow);
        Return(Notify);
    }

    // A tracked number must not replace a descriptor of another process that shares the table. The flags of clone3 are
    // in memory.
    private void AddClones()
    {
        If((uint)SystemCall.Clone3, Notify);
        For(SystemCall.Clone, () =>
        {
            LoadArgument(0);
            AllowUnlessFlag(CallInjector.SharesFiles);
            When(CallInjector.IsThread, () => Return(Allow), Code.JumpIfSet);
            Return(Notify);
        });
    }

    private void AddExecute(ulong spawnPath)
    {
        LoadArgument(0);
        Unless(unchecked((uint)spawnPath), Allow);
        LoadArgument(0, isHigh: true);
        Unless((uint)(spawnPath >> 32), Allow);
        Return(Notify);
    }

    // Intercepts prctl(PR_SET_DUMPABLE, 0), after which only a privileged supervisor could inspect the process.
    private void AddProcessControl()
    {
        const uint SetDumpable = 4;
        LoadArgument(0);
        Unless(SetDumpable, Allow);
        LoadArgument(1);
        Unless(0, Allow);
        Return(Notify);
    }

    private void AddMap()
    {
        const uint Shared = 1;
        const uint Anonymous = 0x20;
        const uint Writable = 2;
        LoadArgument(3);
        AllowUnlessFlag(Shared);
        When(Anonymous, () => Return(Allow), Code.JumpIfSet);
        AllowOwnMappings();
        LoadArgument(2);
        When(Writable, () => Return(Notify), Code.JumpIfSet);
        AddIfTracked(4);
    }

    // The supervisor's thread that starts processes has this filter too. The runtime writes code through shared
    // mappings (W^X), and meanwhile holds locks that the main loop may need in order to respond. Its calls come from
    // this process's copy of mmap, whose address is random.
    private void AllowOwnMappings()
    {
        const uint FunctionBytesMax = 1024;
        nint library = NativeLibrary.Load("libc", typeof(CallFilter).Assembly, DllImportSearchPath.SafeDirectories);
        ulong start = (ulong)NativeLibrary.GetExport(library, "mmap");
        Load(InstructionOffset + sizeof(uint));
        When((uint)(start >> 32), () =>
        {
            uint low = unchecked((uint)start);
            Load(InstructionOffset);
            Add(Code.JumpIfAtLeast, low, 0, 2);
            Add(Code.JumpIfAtLeast, uint.CreateSaturating((ulong)low + FunctionBytesMax), 1, 0);
            Return(Allow);
        });
    }

    // ioctl requests that take an argument (_IOC_WRITE) can clone, swap or zero extents.
    private void AddControl()
    {
        const uint TakesArgument = 0x40000000;
        LoadArgument(1);
        AllowUnlessFlag(TakesArgument);
        AddIfTracked(0);
    }

    // Intercepts the fcntl commands F_DUPFD (0) and F_DUPFD_CLOEXEC (1030).
    private void AddFileControl()
    {
        LoadArgument(1);
        Add(Code.JumpIfEqual, 0, 2, 0);
        Unless(1030, Allow);
        if (_tracksWrites)
        {
            NotifyIfStream(0);
        }

        AddIfTracked(0);
    }

    // Any mode other than FALLOC_FL_KEEP_SIZE can zero or move data.
    private void AddAllocate()
    {
        const uint KeepSize = 1;
        if (_tracksWrites)
        {
            NotifyIfTracked(0);
            NotifyIfStream(0);
        }

        LoadArgument(1);
        AllowUnlessFlag(~KeepSize);
        Return(Notify);
    }

    private void AddOpen(int flags, uint action)
    {
        LoadArgument(flags);
        AllowUnlessFlag(Linux.Truncate | Linux.WriteOnly | Linux.ReadWrite | Linux.Create);
        Return(action);
    }

    private void AddIfTracked(int descriptor)
    {
        NotifyIfTracked(descriptor);
        Return(Allow);
    }

    private void NotifyIfTracked(int descriptor)
    {
        LoadArgument(descriptor);
        NotifyIfIn(_tracksWrites ? TrackedDescriptors.Ranges : []);
    }

    private void NotifyIfStream(int descriptor)
    {
        LoadArgument(descriptor);
        NotifyIfIn([(1, 2)]);
    }

    private void NotifyIfIn((int First, int Count)[] ranges)
    {
        foreach ((int first, int count) in ranges)
        {
            Add(Code.JumpIfAtLeast, (uint)first, 0, 2);
            Add(Code.JumpIfAtLeast, (uint)(first + count), 1, 0);
            Return(Notify);
        }
    }

    private void AllowUnlessFlag(uint flags)
    {
        Add(Code.JumpIfSet, flags, 1, 0);
        Return(Allow);
    }

    // Adds instructions that run for one system call only. Every path through them must return.
    private void For(SystemCall call, Action add) => When((uint)call, add);

    // Adds instructions for one system call that may leave the decision to later instructions.
    private void Before(SystemCall call, Action add)
    {
        When((uint)call, add);
        Load(NumberOffset);
    }

    // Adds instructions that run only if the loaded word matches this value.
    private void When(uint value, Action add, Code comparison = Code.JumpIfEqual)
    {
        int jump = _code.Count;
        Add(comparison, value);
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
