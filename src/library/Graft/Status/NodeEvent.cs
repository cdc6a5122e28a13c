namespace Graft;

/// <summary>A change that a node has observed (<see cref="GraftNode.WatchAsync"/>).</summary>
/// <remarks>Later versions may add derived types, so ignore the types that you don't know.</remarks>
public abstract class NodeEvent
{
    private protected NodeEvent() { }
}
