using System.Collections.Concurrent;

namespace Graft.Run.Supervisor;

/// <summary>Makes a process and its future children stop for the tracer before they can send a descriptor.</summary>
/// <remarks>
/// Servers send ordinary responses with <c>sendmsg</c>, so the <see cref="CallFilter"/> intercepts it only if there is
/// no tracer. This second filter is only for processes with synchronous descriptors. No signal interrupts its stops.
/// </remarks>
/// <param name="injector">Makes a process install the filter.</param>
/// <param name="isNeeded">False if the <see cref="CallFilter"/> intercepts all sends.</param>
internal sealed class SendFilter(CallInjector injector, bool isNeeded)
{
    /// <summary>The event message of this filter's stops.</summary>
    internal const long Mark = 0x4752;

    /// <summary>PR_SET_SECCOMP of prctl(2).</summary>
    internal const uint SetSeccomp = 22;

    // Each word is a struct sock_filter: the operand, the jumps if false and if true, and the operation. The program
    // loads the call's number, compares it twice, and returns SECCOMP_RET_TRACE or SECCOMP_RET_ALLOW. It needn't check
    // the architecture, because the CallFilter's result for other ones takes precedence (seccomp_run_filters).
    private static readonly long[] Code =
    [
        0x00000000_00_00_0020,
        ((long)SystemCall.SendMessage << 32) | 0x00_01_0015,
        ((long)SystemCall.SendMessages << 32) | 0x01_00_0015,
        (Mark << 32) | 0x7FF00000_00_00_0006,
        0x7FFF0000_00_00_0006,
    ];

    // Whether each thread's attempt has succeeded.
    private readonly ConcurrentDictionary<int, bool> _attempted = [];
    private readonly int _initialFilters = CallerStatus.OfSupervisor().Filters + 1;
    private readonly Lock _gate = new();
    private readonly CallerStatus _status = new();
    private volatile bool _hasOtherFilters;

    /// <summary>Returns true if a suspended call will arrive again, after an attempt to install the filter.</summary>
    /// <remarks>
    /// Any filter besides the <see cref="CallFilter"/> is either this one, or the application's own sandbox, which may
    /// kill the process for the attempt.
    /// </remarks>
    internal bool TryInstall(CallListener listener, in Notification call) =>
        isNeeded
        && !_attempted.ContainsKey(call.Process)
        && injector.Find(call.Process) is null
        && CountFilters(call.Process) == _initialFilters
        && injector.TryRequest(listener, call, new Installation(this, call.Process));

    /// <summary>Returns whether a thread's sends are certainly intercepted. It may have inherited the filter.</summary>
    internal bool Covers(int thread) =>
        !isNeeded
        || _attempted.GetValueOrDefault(thread)
        || (CountFilters(thread) > _initialFilters && !_hasOtherFilters);

    /// <summary>Records a suspended call that may add a filter.</summary>
    internal void OnAddingFilter(int thread) => _hasOtherFilters |= injector.Find(thread) is not Installation;

    internal void Forget(int thread) => _attempted.TryRemove(thread, out _);

    private int CountFilters(int thread)
    {
        lock (_gate)
        {
            return _status.TryRead(thread) ? _status.Filters : 0;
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
            owner._attempted[thread] = false;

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

                // The call needs no_new_privs or CAP_SYS_ADMIN (seccomp_prepare_filter). If another thread has its own
                // filter, it fails with that thread's ID (seccomp_attach_filter).
                owner._attempted[thread] = Result == 0;
            }

            yield return original.Call(SystemCall.Unmap, page, PageBytes);
        }
    }
}
