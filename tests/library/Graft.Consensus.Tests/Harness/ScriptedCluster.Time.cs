namespace Graft.Consensus.Tests;

// Virtual time, which advances only when a test asks for it.
internal sealed partial class ScriptedCluster
{
    private int _standstill;

    internal Instant Now { get; private set; }

    /// <summary>The network delay of a message while time is running.</summary>
    internal TimeSpan Latency { get; set; } = Ms(1);

    /// <summary>
    /// Sets the initial time to <paramref name="origin"/>. Must be called before the first node starts.
    /// </summary>
    internal void StartClocksAt(Instant origin)
    {
        Invariant.Check(_nodes.Count == 0);
        Now = origin;
    }

    /// <summary>Advances time for all nodes that are up and not paused.</summary>
    internal void Run(TimeSpan duration)
    {
        Instant end = Now + duration;
        while (NextEvent() is var next && next <= end)
        {
            Advance(next);
        }

        Now = end;
    }

    /// <summary>Advances time until <paramref name="condition"/> holds, for at most <paramref name="limit"/>.</summary>
    /// <returns>Whether the condition was met.</returns>
    internal bool RunUntil(Func<bool> condition, TimeSpan limit)
    {
        Instant end = Now + limit;
        while (!condition())
        {
            Instant next = NextEvent();
            if (next > end)
            {
                Now = end;
                return condition();
            }

            Advance(next);
        }

        return true;
    }

    /// <summary>Advances time without ticking any core. Each core sees the new time with its next input.</summary>
    internal void Skip(TimeSpan span) => Now += span;

    private Instant NextEvent()
    {
        Instant next = Instant.Never;
        foreach (InFlightMessage flight in _flights)
        {
            if (IsDeliverable(flight))
            {
                next = Instant.Earlier(next, flight.Due);
            }
        }

        foreach (ScriptedNode node in _nodes.Values)
        {
            if (node.IsUp && !node.IsPaused)
            {
                next = Instant.Earlier(next, node.Clock.When(node.Core.NextDeadline));
            }
        }

        return next;
    }

    private void Advance(Instant next)
    {
        // Without this check, a deadline that stays in the past would hang the test instead of failing it.
        _standstill = next > Now ? 0 : _standstill + 1;
        Assert.True(_standstill < DeliveriesMax, "Somebody's deadline has come and never goes.");
        Now = Instant.Later(Now, next);
        foreach (ScriptedNode node in _nodes.Values)
        {
            if (node.IsUp && !node.IsPaused && node.Clock.Read(Now) >= node.Core.NextDeadline)
            {
                node.Core.Tick(node.Clock.Read(Now));
                Settle(node);
            }
        }

        while (
            _flights.FindIndex(flight => IsDeliverable(flight) && flight.Due <= Now) is var position && position >= 0
        )
        {
            InFlightMessage flight = _flights[position];
            _flights.RemoveAt(position);
            Inject(flight.Envelope);
        }
    }
}
