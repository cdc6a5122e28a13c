using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>An intercepted system call, in the layout of the kernel's struct seccomp_notif.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct Notification
{
    /// <summary>AUDIT_ARCH_X86_64.</summary>
    internal const uint ArchitectureX64 = 0xC000003E;

    internal ulong Id;

    /// <summary>The id of the calling thread, which also gives access to the caller's files and memory.</summary>
    internal int Process;
    internal uint Flags;
    internal int Number;
    internal uint Architecture;
    internal ulong Instruction;
    internal ulong Argument0;
    internal ulong Argument1;
    internal ulong Argument2;
    internal ulong Argument3;
    internal ulong Argument4;
    internal ulong Argument5;
}
