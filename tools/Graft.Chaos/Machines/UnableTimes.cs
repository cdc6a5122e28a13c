namespace Graft.Chaos;

/// <summary>Records when this run killed or froze a machine's node and supervisor. Thread-safe.</summary>
internal sealed class UnableTimes
{
    // The seconds that a resumed process is given to catch up.
    private const double AfterThaw = 10;

    private readonly Lock _gate = new();
    private readonly List<(ProcessPart Part, double From, double Until)> _all = [];

    /// <summary>Records that a signal was sent to the given processes.</summary>
    internal void Note(int signal, params ProcessPart[] parts)
    {
        lock (_gate)
        {
            foreach (ProcessPart part in parts)
            {
                int open = _all.FindIndex(each => each.Part == part && double.IsPositiveInfinity(each.Until));
                if (signal == ProcessSignals.Continue && open >= 0)
                {
                    _all[open] = _all[open] with { Until = Timeline.Now + AfterThaw };
                }
                else if (signal is ProcessSignals.Stop or ProcessSignals.Kill)
                {
                    double end = signal == ProcessSignals.Stop ? double.PositiveInfinity : double.MaxValue;
                    _all.Add((part, Timeline.Now, end));
                }
            }
        }
    }

    /// <summary>
    /// Whether a process was frozen at the given time, or had been killed since the application started. A replacement
    /// process can't know about that application until it is running.
    /// </summary>
    internal bool Was(ProcessPart part, double programBegan, double time)
    {
        lock (_gate)
        {
            return _all.Any(each =>
                each.Part == part
                && each.From <= time
                && time <= each.Until
                && (each.Until != double.MaxValue || each.From >= programBegan)
            );
        }
    }
}
