namespace Graft.Run.Supervisor;

/// <summary>
/// Raises a process's limit for open files while a descriptor is created, which is the only time that the limit
/// applies. Thread-safe.
/// </summary>
internal sealed unsafe class OpenFileLimits
{
    private const int OpenFiles = 7;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, (Limit Original, int Users)> _raised = [];

    /// <summary>Returns the soft limit, or the maximum value if the limit can't be read.</summary>
    internal static ulong ReadSoft(int process) => Read(process).Soft;

    /// <summary>Tries to allow a descriptor number until the result, which may be null, is disposed.</summary>
    internal IDisposable? Allow(int process, int descriptor)
    {
        lock (_gate)
        {
            Limit limit = Read(process);
            ulong needed = (ulong)descriptor + 1;
            bool raises = limit.Soft < needed && TryWrite(process, new Limit(needed, Math.Max(needed, limit.Hard)));
            if (!raises && !_raised.ContainsKey(process))
            {
                return null;
            }

            (Limit original, int users) = _raised.GetValueOrDefault(process, (limit, 0));
            _raised[process] = (original, users + 1);
            return new Scope(this, process);
        }
    }

    private static Limit Read(int process)
    {
        var limit = new Limit(ulong.MaxValue, ulong.MaxValue);
        Linux.Call(SystemCall.Limit, process, OpenFiles, 0, (nint)(&limit));
        return limit;
    }

    private static bool TryWrite(int process, Limit limit) =>
        Linux.Call(SystemCall.Limit, process, OpenFiles, (nint)(&limit)) == 0;

    private void Restore(int process)
    {
        lock (_gate)
        {
            _raised.Remove(process, out (Limit Original, int Users) raised);
            if (raised.Users > 1)
            {
                _raised[process] = (raised.Original, raised.Users - 1);
            }
            else
            {
                TryWrite(process, raised.Original);
            }
        }
    }

    // The kernel's struct rlimit64.
    private readonly record struct Limit(ulong Soft, ulong Hard);

    private sealed class Scope(OpenFileLimits limits, int process) : IDisposable
    {
        public void Dispose() => limits.Restore(process);
    }
}
