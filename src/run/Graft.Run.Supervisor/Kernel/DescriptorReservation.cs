namespace Graft.Run.Supervisor;

/// <summary>Makes a thread occupy a tracked descriptor number with a placeholder, and then repeat its call.</summary>
/// <remarks>
/// <c>SECCOMP_ADDFD_FLAG_SETFD</c> replaces a descriptor as <c>dup2</c> does, and another thread can take any free
/// number at any time. <c>F_DUPFD</c> never replaces one, so the supervisor replaces only a placeholder from that call.
/// Moving the file itself with <c>F_DUPFD</c> would need a close, which releases the process's locks (fcntl(2)).
/// </remarks>
/// <param name="thread">The calling thread.</param>
/// <param name="process">The thread's process.</param>
/// <param name="targets">The numbers that all reservations are about to take. Only for the tracer's thread.</param>
/// <param name="findFree">Returns a number that seems free and that the predicate doesn't exclude, or 0.</param>
internal sealed class DescriptorReservation(
    int thread,
    int process,
    HashSet<(int Process, int Number)> targets,
    Func<Predicate<int>, int> findFree
) : Injection
{
    private const int AttemptsMax = 64;
    private const int DuplicateCloseOnExecute = 1030;

    private volatile int _number;

    /// <summary>The placeholder's number, or 0 if none could be reserved.</summary>
    internal int Number => _number;

    internal override IEnumerable<Registers> ListCalls(Registers original)
    {
        foreach (Registers call in Reserve(original))
        {
            yield return call;
        }

        yield return original.Repeat();
        long result = Result;
        if (_number != 0 && result != _number)
        {
            yield return original.Call(SystemCall.Close, _number);
            Result = result;
        }
    }

    private IEnumerable<Registers> Reserve(Registers original)
    {
        // A duplicate of stdin saves two calls, but replacing the duplicate of a regular file could release a lock.
        if (ProcessFolder.TryExamine(thread, 0, out FileStatus input) && input.Kind != FileKind.Regular)
        {
            foreach (Registers call in Duplicate(original, 0))
            {
                yield return call;
            }

            // Another thread may have closed stdin.
            if (Result != -Linux.BadDescriptor)
            {
                yield break;
            }
        }

        yield return original.Call(SystemCall.Event, 0, Linux.CloseOnExecute);
        long source = Result;
        foreach (Registers call in Duplicate(original, source))
        {
            yield return call;
        }

        yield return original.Call(SystemCall.Close, source);
    }

    private IEnumerable<Registers> Duplicate(Registers original, long source)
    {
        // A number that a blocked accept has taken still seems free.
        HashSet<int> tried = [];
        while (_number == 0 && tried.Count < AttemptsMax && findFree(IsExcluded) is > 0 and int target)
        {
            tried.Add(target);
            targets.Add((process, target));
            try
            {
                yield return original.Call(SystemCall.FileControl, source, DuplicateCloseOnExecute, target);
            }
            finally
            {
                targets.Remove((process, target));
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

        bool IsExcluded(int number) => tried.Contains(number) || targets.Contains((process, number));
    }
}
