using System.IO.Pipelines;

namespace Graft.Network;

/// <summary>Both ends of an in-memory connection and the pipes between them.</summary>
internal sealed class MemoryPair
{
    // Continuations run on the context on which they were awaited, or on the thread pool if there was none. Running
    // them inline could deadlock two ends on different threads.
    private static readonly PipeOptions Options = new(useSynchronizationContext: true);

    private readonly MemoryNetwork _network;
    private int _ended;

    internal MemoryPair(MemoryNetwork network, string from, NodeAddress address)
    {
        (_network, From, Address) = (network, from, address);
        var there = new Pipe(Options);
        var back = new Pipe(Options);
        Dialed = new MemoryConnection(this, back.Reader, there.Writer, address.ToString());
        Accepted = new MemoryConnection(this, there.Reader, back.Writer, from);
        (Dialed.Peer, Accepted.Peer) = (Accepted, Dialed);
    }

    internal string From { get; }

    internal NodeAddress Address { get; }

    internal MemoryConnection Dialed { get; }

    internal MemoryConnection Accepted { get; }

    internal bool IsReset { get; private set; }

    internal void Cut()
    {
        Dialed.Cut();
        Accepted.Cut();
    }

    internal void Heal()
    {
        Dialed.Heal();
        Accepted.Heal();
    }

    internal void Reset()
    {
        IsReset = true;
        Dialed.Abort();
        Accepted.Abort();
    }

    /// <summary>Records that one end has closed. The other end can still read the data already sent.</summary>
    internal void End(MemoryConnection end)
    {
        if (Interlocked.Increment(ref _ended) == 1)
        {
            _network.Remove(this);
        }

        end.Peer!.OnPeerClosed();
    }
}
