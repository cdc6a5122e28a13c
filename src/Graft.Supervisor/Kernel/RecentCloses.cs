namespace Graft.Supervisor;

/// <summary>Remembers each thread's last close of a number that stays occupied.</summary>
/// <remarks>
/// A signal can discard the response, and the repeated call would close the number's next file. So no other thread
/// gets the number until the closer has exited, or has opened or closed another file.
/// </remarks>
internal sealed class RecentCloses
{
    private readonly Dictionary<int, (int Process, int Number)> _closes = [];

    internal void Add(int process, int thread, int number) => _closes[thread] = (process, number);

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
