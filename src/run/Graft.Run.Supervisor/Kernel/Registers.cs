using System.Runtime.CompilerServices;

namespace Graft.Run.Supervisor;

/// <summary>The registers of a stopped thread, in the layout of the kernel's struct user_regs_struct.</summary>
[InlineArray(27)]
internal struct Registers
{
    // The kernel's internal results of an interrupted call (include/linux/errno.h).
    internal const int RestartIfAllowed = -512;
    internal const int RestartAlways = -513;
    internal const int RestartIfNoHandler = -514;

    private const int ResultIndex = 10;
    private const int NumberIndex = 15;
    private const int InstructionIndex = 16;
    private const int CodeSegmentIndex = 17;
    private const int CodeSegmentX64 = 0x33;

    private long _element;

    /// <summary>The call's return value, or a negated errno value.</summary>
    internal long Result
    {
        readonly get => this[ResultIndex];
        set => this[ResultIndex] = value;
    }

    /// <summary>Whether the thread has stopped in or after an x64 system call.</summary>
    internal readonly bool IsInCall =>
        this[NumberIndex] is >= 0 and <= int.MaxValue && this[CodeSegmentIndex] == CodeSegmentX64;

    /// <summary>Whether the kernel will repeat the call, unless a signal handler runs.</summary>
    internal readonly bool IsRestarting => Result is RestartIfAllowed or RestartAlways or RestartIfNoHandler;

    // rdi, rsi, rdx, r10, r8 and r9 (syscall(2)).
    private static ReadOnlySpan<byte> ArgumentIndexes => [14, 13, 12, 7, 9, 8];

    /// <summary>Decodes the call. Requires <see cref="IsInCall"/>.</summary>
    internal readonly Notification ToCall(int thread) =>
        new()
        {
            Process = thread,
            Number = (int)this[NumberIndex],
            Architecture = Notification.ArchitectureX64,
            Instruction = unchecked((ulong)this[InstructionIndex]),
            Argument0 = Argument(0),
            Argument1 = Argument(1),
            Argument2 = Argument(2),
            Argument3 = Argument(3),
            Argument4 = Argument(4),
            Argument5 = Argument(5),
        };

    /// <summary>Returns the registers with which the thread repeats its call.</summary>
    internal readonly Registers Repeat() => Call((SystemCall)this[NumberIndex]);

    /// <summary>Returns the registers with which the thread's syscall instruction makes another call.</summary>
    internal readonly Registers Call(SystemCall call, params ReadOnlySpan<long> arguments)
    {
        const int InstructionBytes = 2;
        Registers next = this;
        next[InstructionIndex] -= InstructionBytes;
        next[ResultIndex] = (long)call;

        // Keeps the kernel from restarting the previous call.
        next[NumberIndex] = -1;
        for (int index = 0; index < arguments.Length; index++)
        {
            next[ArgumentIndexes[index]] = arguments[index];
        }

        return next;
    }

    /// <summary>Returns the registers with which a call that hasn't begun fails with an errno value.</summary>
    internal readonly Registers Skip(long error)
    {
        Registers next = this;
        next[NumberIndex] = -1;
        next[ResultIndex] = -error;
        return next;
    }

    private readonly ulong Argument(int index) => unchecked((ulong)this[ArgumentIndexes[index]]);
}
