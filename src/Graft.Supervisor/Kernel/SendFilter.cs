using System.Buffers.Text;
using System.Collections.Concurrent;

namespace Graft.Supervisor;

/// <summary>Makes a process and its future children stop for the tracer before they can send a descriptor.</summary>
/// <remarks>
/// Servers send ordinary responses with <c>sendmsg</c>, so the <see cref="CallFilter"/> must not intercept it. This
/// second filter is only for processes with synchronous descriptors. A signal can't interrupt its stops.
/// </remarks>
/// <param name="injector">Makes a process install the filter.</param>
internal sealed class SendFilter(CallInjector injector)
{
    /// <summary>The event message of this filter's stops.</summary>
    internal const long Mark = 0x4752;

    // Each word is a struct sock_filter: the operand, the jumps if false and if true, and the operation. The program
    // loads the call's number, compares it twice, and returns SECCOMP_RET_TRACE or SECCOMP_RET_ALLOW.
    private static readonly long[] Code =
    [
        0x00000000_00_00_0020,
        ((long)SystemCall.SendMessage << 32) | 0x00_01_0015,
        ((long)SystemCall.SendMessages << 32) | 0x01_00_0015,
        (Mark << 32) | 0x7FF00000_00_00_0006,
        0x7FFF0000_00_00_0006,
    ];

    private readonly ConcurrentDictionary<int, bool> _attempted = [];

    /// <summary>Returns true if a suspended call will arrive again, after an attempt to install the filter.</summary>
    /// <remarks>
    /// Any filter besides the <see cref="CallFilter"/> is either this one, or the application's own sandbox, which may
    /// kill the process for the attempt.
    /// </remarks>
    internal bool TryInstall(CallListener listener, in Notification call) =>
        !_attempted.ContainsKey(call.Process)
        && injector.Find(call.Process) is null
        && CountFilters(call.Process) == CountFilters(Environment.ProcessId) + 1
        && injector.TryRequest(listener, call, new Installation(this, call.Process));

    internal void Forget(int thread) => _attempted.TryRemove(thread, out _);

    private static int? CountFilters(int thread)
    {
        ReadOnlySpan<byte> label = "\nSeccomp_filters:\t"u8;
        try
        {
            ReadOnlySpan<byte> status = File.ReadAllBytes($"/proc/{thread}/status");
            int at = status.IndexOf(label);
            return at >= 0 && Utf8Parser.TryParse(status[(at + label.Length)..], out int count, out _) ? count : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private sealed class Installation(SendFilter owner, int thread) : Injection
    {
        internal override bool PrecedesCall => true;

        internal override IEnumerable<Registers> ListCalls(Registers original)
        {
            const int PageBytes = 4096;
            const int ReadWrite = 3;
            const int PrivateAnonymous = 0x22;
            const int SetModeFilter = 1;
            const int AllThreads = 1;
            owner._attempted[thread] = true;

            // The stack of a goroutine may be too small for the program.
            yield return original.Call(SystemCall.Map, 0, PageBytes, ReadWrite, PrivateAnonymous, -1, 0);
            long page = Result;
            if (page < 0)
            {
                yield break;
            }

            // A struct sock_fprog has the length and the address of the program.
            if (Tracee.TryWriteMemory(thread, page, [Code.Length, page + (2 * sizeof(long)), .. Code]))
            {
                yield return original.Call(SystemCall.Filter, SetModeFilter, AllThreads, page);
            }

            yield return original.Call(SystemCall.Unmap, page, PageBytes);
        }
    }
}
