namespace Graft.Swarm;

/// <summary>What the clients and the archive know about one creation of a database.</summary>
internal sealed class DatabaseHistory(string name)
{
    internal string Name => name;

    /// <summary>Whether each write with a known outcome was committed.</summary>
    internal Dictionary<long, bool> Writes { get; } = [];

    internal bool MayBeDropped { get; set; }

    internal bool MayBeForced { get; set; }

    /// <summary>Whether a drop was acknowledged.</summary>
    internal bool IsDropped { get; set; }

    /// <summary>Whether every request from now on must fail.</summary>
    internal bool IsClosed { get; set; }

    internal bool IsSealed { get; set; }

    /// <summary>Forgets the acknowledgements, which a recovery from a minority may have undone.</summary>
    internal void Forget()
    {
        Writes.Clear();
        (IsDropped, IsClosed) = (false, false);
    }
}
