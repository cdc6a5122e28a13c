namespace Graft.Run.Supervisor;

/// <summary>Remembers each thread's last close of a number that stays occupied.</summary>
/// <remarks>
/// A signal can discard the response, and the repeated call would close the number's next file. So no other thread
/// gets the number until the closer has exited, or has opened or closed another file.
/// </remarks>
internal sealed class RecentCloses
{
    private readonly Dictionary<int, (int Process, int Number)> _closes = [];

    internal void Add(int process, int thread, int number) => _closes[thread] = (process, number);

    /// <summary>Forgets the close of a thread that is blocked in another call, if there is one.</summary>
    /// <remarks>This is a last resort, because such a call may belong to a signal handler.</remarks>
    internal bool TryForgetIdle(int process) =>
        _closes
            .Where(each => each.Value.Process == process && !ProcessFolder.MayBeInCall(each.Key, (int)SystemCall.Close))
            .Take(1)
            .Any(each => _closes.Remove(each.Key));

    /// <summary>Returns the numbers that an open must not return.</summary>
    /// <param name="process">The thread's process, or null if other processes may share its table.</param>
    /// <param name="thread">The thread that is suspended in the open.</param>
    internal HashSet<int> List(int? process, int thread)
    {
        HashSet<int> numbers = [];
        foreach ((int closer, (int owner, int number)) in _closes)
        {
            if (closer == thread || !ProcessFolder.TryExamine(closer, number, out _))
            {
                _closes.Remove(closer);
            }
            else if (owner == (process ?? owner))
            {
                numbers.Add(number);
            }
        }

        return numbers;
    }
}
