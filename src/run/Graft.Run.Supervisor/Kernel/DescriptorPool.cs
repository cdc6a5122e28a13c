namespace Graft.Run.Supervisor;

/// <summary>Keeps watched numbers occupied in untraced processes that have several threads.</summary>
/// <remarks>
/// Such a process can't make a <see cref="DescriptorReservation"/>. It gets placeholders while its only thread is
/// suspended in <c>clone</c>. From then on, an open replaces only a placeholder, and a close puts one back.
/// </remarks>
/// <param name="limits">Raises the limit for open files.</param>
/// <param name="placeholder">The file that occupies the numbers.</param>
internal sealed class DescriptorPool(OpenFileLimits limits, Placeholder placeholder)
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
    /// <param name="thread">The thread.</param>
    /// <param name="isOdd">Whether to prefer an odd or an even number.</param>
    /// <param name="closing">The numbers of <see cref="RecentCloses"/>.</param>
    internal int Find(int thread, bool? isOdd, HashSet<int> closing)
    {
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

    /// <summary>Closes the descriptor of a call that stays suspended, but keeps the number.</summary>
    internal bool TryKeep(in Notification call, int process, int number)
    {
        using IDisposable? raised = limits.Allow(process, number);
        return ProcessFolder.TryExamine(call.Process, number, out _) && placeholder.TryInstall(call.Id, number);
    }

    private IEnumerable<int> List(int thread) => Numbers.Where(number => placeholder.IsAt(thread, number));
}
