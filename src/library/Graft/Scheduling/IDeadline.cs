using Graft.Consensus;

namespace Graft;

/// <summary>An object that is woken at a deadline.</summary>
internal interface IDeadline
{
    /// <summary>
    /// The time that this object is queued for, or <see cref="Instant.Never"/> if not queued. Maintained by the queue.
    /// </summary>
    Instant QueuedFor { get; set; }

    /// <summary>
    /// A later time to which the wake-up has been postponed. Read on the timer's thread when the queued time arrives.
    /// </summary>
    Instant PostponedTo => Instant.DistantPast;

    /// <summary>
    /// Called on the timer's thread when the deadline arrives. Other deadlines are waiting, so only record the event
    /// and return.
    /// </summary>
    void OnDeadline();
}
