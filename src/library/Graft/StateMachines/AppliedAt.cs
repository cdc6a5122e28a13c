using Graft.Consensus;

namespace Graft;

/// <summary>
/// A command's log position, timestamp and random seed, which are the same on every node and in every replay.
/// </summary>
/// <param name="Index">The command's index in the log.</param>
/// <param name="Time">
/// The leader's wall clock time when the command was accepted, adjusted if that clock disagrees with the other voters'
/// clocks. Never earlier than the previous command's time.
/// </param>
/// <param name="Seed">
/// A random seed that the leader generated for this command. Seed your random number generator with this value to get
/// the same numbers on every node.
/// </param>
/// <remarks>
/// A state machine must use these values as its only source of time and randomness. Local sources such as
/// <c>DateTime.Now</c> would differ between nodes.
/// </remarks>
public readonly record struct AppliedAt(LogIndex Index, DateTimeOffset Time, ulong Seed)
{
    private readonly TimeSpan _ahead;

    /// <summary>
    /// Gets the state machine version that is active at this command (<see cref="IVersionedStateMachine"/>), or 0 if
    /// no version has been activated.
    /// </summary>
    public int Version { get; init; }

    /// <summary>
    /// Like <see cref="Time"/>, but moves backwards to recover if a leader's clock was once ahead. Such a step is
    /// always more than ten seconds.
    /// </summary>
    internal DateTimeOffset Clock
    {
        get => Time - _ahead;
        init => _ahead = Time - value;
    }
}
