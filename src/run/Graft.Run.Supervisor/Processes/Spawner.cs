using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>
/// Starts a process from the calling thread, so that the process inherits that thread's seccomp filter. This avoids a
/// second .NET runtime, whose startup would delay the application.
/// </summary>
internal static unsafe partial class Spawner
{
    // Larger than these structures are in any C library.
    private const int StructureSize = 1024;

    private const int PathMax = 4096;

    /// <summary>
    /// The buffer from which every spawned process executes its program. The seccomp filter recognizes the address.
    /// </summary>
    internal static nint PathBuffer { get; } = (nint)NativeMemory.Alloc(PathMax);

    /// <summary>Starts the process. Returns 0 or an errno value.</summary>
    internal static int Start(Launch launch, out int id)
    {
        byte* attributes = stackalloc byte[StructureSize];
        byte* actions = stackalloc byte[StructureSize];
        int error = Prepare(launch, attributes, actions);
        byte** arguments = Copy(launch.Arguments);
        byte** variables = Copy(launch.Variables);
        byte** programs = Copy(launch.FindPrograms());
        id = 0;
        if (error == 0 && launch.Directory >= 0 && Linux.Call(SystemCall.ChangeDirectoryTo, launch.Directory) != 0)
        {
            error = Linux.Error;
        }

        if (error == 0)
        {
            error = StartFirst(programs, attributes, actions, arguments, variables, out id);
        }

        // The working directory is process-wide, but is safe to change because the supervisor's own paths are absolute.
        if (launch.Directory >= 0)
        {
            fixed (byte* root = "/"u8)
            {
                Linux.Call(SystemCall.ChangeDirectory, (nint)root);
            }
        }

        _ = DestroyActions(actions);
        NativeMemory.Free(programs);
        NativeMemory.Free(variables);
        NativeMemory.Free(arguments);
        return error;
    }

    // Like a shell, skips candidates that are not executable, and reports that error only if no other candidate works.
    private static int StartFirst(
        byte** programs,
        byte* attributes,
        byte* actions,
        byte** arguments,
        byte** variables,
        out int id
    )
    {
        const int NoDirectory = 20;
        const int NameTooLong = 36;
        int reason = Linux.NoEntry;
        bool isPath = programs[0] is not null && programs[1] is null;
        for (id = 0; *programs is not null; programs++)
        {
            ReadOnlySpan<byte> path = MemoryMarshal.CreateReadOnlySpanFromNullTerminated(*programs);
            int error = new ReadOnlySpan<byte>(*programs, path.Length + 1).TryCopyTo(
                new Span<byte>((byte*)PathBuffer, PathMax)
            )
                ? Spawn(out id, (byte*)PathBuffer, actions, attributes, arguments, variables)
                : NameTooLong;
            if (error is not (Linux.NoEntry or NoDirectory or Linux.AccessDenied))
            {
                return error;
            }

            // An inaccessible PATH directory, such as one of root's, does not mean that the executable is there.
            reason =
                error == Linux.AccessDenied && (isPath || Linux.TryExamine(path, isLink: false, out _))
                    ? error
                    : reason;
        }

        return reason;
    }

    private static int Prepare(Launch launch, byte* attributes, byte* actions)
    {
        const ulong BrokenPipe = 1UL << 12;
        const ulong All = (1UL << 31) - 1;
        const short SetDefaultSignals = 4;
        const short SetSignalMask = 8;
        const short NewSession = 128;

        // Reset signal dispositions. The runtime ignores SIGPIPE, which the application would inherit. The parent of
        // graft run may ignore more signals, as a script does for background jobs, but the application must still
        // respond to its stop signal, and an exec command to Ctrl+C.
        ulong* signals = stackalloc ulong[16];
        new Span<ulong>(signals, 16).Clear();
        int error = InitializeAttributes(attributes) | InitializeActions(actions) | SetMask(attributes, signals);
        signals[0] = launch.IsExecCommand ? All : BrokenPipe | (1UL << (launch.StopSignal - 1));

        // An exec command gets a new session. In the session of graft run, the command could not read from the terminal
        // of graft exec.
        short session = launch.IsExecCommand ? NewSession : (short)0;
        error |=
            SetDefaults(attributes, signals)
            | SetFlags(attributes, (short)(SetDefaultSignals | SetSignalMask | session));
        for (int index = 0; index < launch.Files.Length; index++)
        {
            error |= AddDuplicate(actions, launch.Files[index], index);
        }

        return error;
    }

    /// <summary>Builds a null-terminated pointer array followed by its strings, in one native allocation.</summary>
    internal static byte** Copy(byte[][] texts)
    {
        int size = (texts.Length + 1) * sizeof(byte*);
        byte** list = (byte**)NativeMemory.AllocZeroed((nuint)(size + texts.Sum(text => text.Length + 1L)));
        byte* next = (byte*)list + size;
        for (int index = 0; index < texts.Length; index++)
        {
            list[index] = next;
            texts[index].CopyTo(new Span<byte>(next, texts[index].Length));
            next += texts[index].Length + 1;
        }

        return list;
    }

    [LibraryImport("libc", EntryPoint = "posix_spawn")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Spawn(
        out int id,
        byte* file,
        byte* actions,
        byte* attributes,
        byte** arguments,
        byte** variables
    );

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int InitializeActions(byte* actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_adddup2")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int AddDuplicate(byte* actions, int file, int place);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int DestroyActions(byte* actions);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_init")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int InitializeAttributes(byte* attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int SetFlags(byte* attributes, short flags);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigmask")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int SetMask(byte* attributes, ulong* signals);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigdefault")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int SetDefaults(byte* attributes, ulong* signals);
}
