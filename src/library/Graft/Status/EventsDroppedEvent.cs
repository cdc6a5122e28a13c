namespace Graft;

/// <summary>The reader was too slow, and events were discarded at this point of the stream.</summary>
/// <remarks>Call <see cref="GraftNode.StatusAsync"/> to get the current state.</remarks>
/// <param name="count">The number of discarded events.</param>
public sealed class EventsDroppedEvent(long count) : NodeEvent
{
    /// <summary>Gets the number of discarded events.</summary>
    public long Count { get; } = count;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() => $"{Count} events were dropped";
}
