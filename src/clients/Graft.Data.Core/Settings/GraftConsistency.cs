namespace Graft.Data;

/// <summary>The consistency level of a connection's reads outside transactions.</summary>
public enum GraftConsistency
{
    /// <summary>Reads see every write that was previously acknowledged to any client.</summary>
    Linearizable,

    /// <summary>
    /// Reads are linearizable as long as the nodes' clocks run at about the same rate, and cost less. Transactions also
    /// begin at this level; with every other level, they begin with a linearizable read.
    /// </summary>
    Lease,

    /// <summary>Reads see a state that is at most <c>Max Staleness</c> old.</summary>
    Bounded,

    /// <summary>
    /// Reads see all writes made through the same data source, but may miss other writes. If pooling is off, this
    /// covers only the connection's own writes since it was opened.
    /// </summary>
    Session,

    /// <summary>Reads see the current state of whichever node responds, which may be stale.</summary>
    Local,
}
