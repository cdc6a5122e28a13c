namespace Graft.Supervisor;

/// <summary>Makes a thread occupy a descriptor number with a placeholder, and then repeat its call.</summary>
/// <remarks>
/// <c>SECCOMP_ADDFD_FLAG_SETFD</c> replaces a descriptor as <c>dup2</c> does, and another thread can take any free
/// number at any time. <c>F_DUPFD</c> never replaces one, so the supervisor replaces only a placeholder from that call.
/// Moving the file itself with <c>F_DUPFD</c> would need a close, which releases the process's locks (fcntl(2)).
/// </remarks>
/// <param name="thread">The calling thread.</param>
/// <param name="process">The thread's process.</param>
/// <param name="limits">Raises the limit for open files.</param>
/// <param name="choose">Given the number of failed attempts, returns a number that seems to be free, or 0.</param>
internal sealed class DescriptorReservation(int thread, int process, OpenFileLimits limits, Func<int, int> choose)
    : Injection
{
    private const int AttemptsMax = 64;
    private const int DuplicateCloseOnExecute = 1030;

    private volatile int _number;

    /// <summary>The placeholder's number, or 0 if none could be reserved.</summary>
    internal int Number => _number;

    internal override IEnumerable<Registers> ListCalls(Registers original)
    {
        // A duplicate of stdin saves two calls, but replacing the duplicate of a regular file could release a lock.
        bool usesInput = ProcessFolder.TryExamine(thread, 0, out FileStatus input) && input.Kind != FileKind.Regular;
        if (!usesInput)
        {
            yield return original.Call(SystemCall.Event, 0, Linux.CloseOnExecute);
        }

        long source = usesInput ? 0 : Result;
        for (int attempt = 0; _number == 0 && attempt < AttemptsMax && choose(attempt) is > 0 and int target; attempt++)
        {
            using (limits.Allow(process, target))
            {
                yield return original.Call(SystemCall.FileControl, source, DuplicateCloseOnExecute, target);
            }

            if (Result == target)
            {
                _number = target;
            }
            else if (Result >= 0)
            {
                yield return original.Call(SystemCall.Close, Result);
            }
            else if (Result != -Linux.TooManyFiles)
            {
                break;
            }
        }

        if (!usesInput)
        {
            yield return original.Call(SystemCall.Close, source);
        }

        yield return original.Repeat();
        long result = Result;
        if (_number != 0 && result != _number)
        {
            yield return original.Call(SystemCall.Close, _number);
            Result = result;
        }
    }
}
