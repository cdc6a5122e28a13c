namespace Graft.Supervisor;

/// <summary>Keeps watched numbers occupied in untraced processes that have several threads.</summary>
/// <remarks>
/// Such a process can't make a <see cref="DescriptorReservation"/>. It gets placeholders while its only thread is
/// suspended in <c>clone</c>. From then on, an open replaces only a placeholder, and a close puts one back.
/// </remarks>
/// <param name="listener">The source of the calls.</param>
/// <param name="limits">Raises the limit for open files.</param>
/// <param name="placeholder">The file that occupies the numbers.</param>
internal sealed class DescriptorPool(CallListener listener, OpenFileLimits limits, Placeholder placeholder)
{
    internal static readonly (int First, int Count)[] Ranges =
    [
        WatchedDescriptors.Ranges[0],
        (WatchedDescriptors.Ranges[1].First, 256),
    ];

    private static readonly int[] Numbers =
    [
        .. Ranges.SelectMany(static range => Enumerable.Range(range.First, range.Count).Reverse()),
    ];

    // Each thread's last close. A signal can discard the response, and the repeated call would close the number's next
    // file. So no other thread gets the number until the closer has exited, or has opened or closed another file.
    private readonly Dictionary<int, (int Process, int Number)> _closes = [];

    /// <summary>Whether any process has been given placeholders.</summary>
    internal bool IsUsed { get; private set; }

    /// <summary>Occupies the free numbers. No other thread may use the caller's descriptor table.</summary>
    internal void Fill(in Notification call, int process)
    {
        IsUsed = true;
        foreach ((int first, int count) in Ranges)
        {
            using IDisposable? raised = limits.Allow(process, first + count - 1);
            for (int number = first; number < first + count; number++)
            {
                if (WatchedDescriptors.IsFree(call.Process, number) && !placeholder.TryInstall(call.Id, number))
                {
                    return;
                }
            }
        }
    }

    /// <summary>Returns whether a thread's table, or the table that it was copied from, has been filled.</summary>
    internal bool IsFilled(int thread) => List(thread).Any();

    /// <summary>Returns the number of a placeholder that a suspended thread can receive, or 0.</summary>
    /// <param name="process">The thread's process, or null if other processes may share its table.</param>
    /// <param name="thread">The thread.</param>
    /// <param name="isOdd">Whether to prefer an odd or an even number.</param>
    internal int Find(int? process, int thread, bool? isOdd)
    {
        HashSet<int> closing = [];
        foreach ((int closer, (int owner, int number)) in _closes)
        {
            if (closer == thread || !placeholder.IsAt(closer, number))
            {
                _closes.Remove(closer);
            }
            else if (owner == (process ?? owner))
            {
                closing.Add(number);
            }
        }

        // One placeholder always remains, for IsFilled.
        int other = 0;
        foreach (int number in List(thread).Skip(1).Where(number => !closing.Contains(number)))
        {
            if (isOdd != int.IsEvenInteger(number))
            {
                return number;
            }

            other = number;
        }

        return other;
    }

    /// <summary>Completes a close, but keeps the number. Returns false if the call still needs a response.</summary>
    internal bool TryKeep(in Notification call, int process, int number)
    {
        using (limits.Allow(process, number))
        {
            if (!ProcessFolder.TryExamine(call.Process, number, out _) || !placeholder.TryInstall(call.Id, number))
            {
                return false;
            }
        }

        _closes[call.Process] = (process, number);
        return listener.Finish(call.Id, 0);
    }

    private IEnumerable<int> List(int thread) => Numbers.Where(number => placeholder.IsAt(thread, number));
}
