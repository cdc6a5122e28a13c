using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>AppendEntries messages between two nodes that are held in transit until released.</summary>
internal sealed class HeldAppends
{
    internal List<Envelope> Envelopes { get; } = [];

    /// <summary>The slot of the sending leader, or -1 if nothing is held.</summary>
    internal int From { get; private set; } = -1;

    /// <summary>The slot of the follower.</summary>
    internal int To { get; private set; }

    /// <summary>
    /// A generation counter, incremented whenever a hold begins or ends, so that a release scheduled for an earlier
    /// hold is ignored.
    /// </summary>
    internal ulong Number { get; private set; }

    internal bool IsActive => From >= 0;

    internal void Begin(int from, int to)
    {
        (From, To) = (from, to);
        Number++;
    }

    internal bool Holds(in Message message) =>
        IsActive
        && message.Kind == MessageKind.AppendEntries
        && message.From.Value == (ulong)From
        && message.To.Value == (ulong)To;

    internal void End()
    {
        Envelopes.Clear();
        From = -1;
        Number++;
    }
}
