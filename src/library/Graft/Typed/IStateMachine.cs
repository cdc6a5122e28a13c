namespace Graft;

/// <summary>An in-memory state machine that applies typed commands one at a time.</summary>
/// <remarks>
/// The state machine must be deterministic: the same commands in the same order must produce the same state and results
/// on every node. Never use the system clock or local randomness; <see cref="AppliedAt"/> supplies a timestamp and a
/// seed. <see cref="Apply"/> must not throw: if a command cannot be executed, return an error result. The command is
/// already in the log, so an exception halts the group on every node that applies the command
/// (<see cref="ApplyHaltedException"/>), and again after each restart, until the application is fixed or
/// <see cref="GraftGroup.SkipAsync"/> makes all nodes skip the command. Calls to the state machine never overlap.
/// </remarks>
/// <typeparam name="TCommand">The type of the replicated commands.</typeparam>
/// <typeparam name="TResult">The type of the commands' results.</typeparam>
public interface IStateMachine<TCommand, TResult>
{
    /// <summary>
    /// Executes a committed command. Must not throw. No other member of this object is called concurrently.
    /// </summary>
    /// <param name="command">
    /// The command, never null. Bytes that are not a valid command never reach this method. A command that only another
    /// version of the application can read in full halts this node until the application is updated.
    /// </param>
    /// <param name="at">
    /// The command's log position, timestamp and random seed. Use these instead of <c>DateTime.Now</c> and an unseeded
    /// <c>Random</c>.
    /// </param>
    /// <returns>
    /// The result for the caller. A retry with the same session and sequence number receives the same result, but a
    /// command that is proposed again is applied again.
    /// </returns>
    TResult Apply(TCommand command, AppliedAt at);

    /// <summary>
    /// Writes the entire state in a form that <see cref="Load"/> can read. Commands wait meanwhile. The output is
    /// buffered first, and so must fit in memory and must not exceed 2 GiB.
    /// </summary>
    /// <remarks>
    /// May also be called when the node starts, either before the first command or to compare with the loaded state.
    /// </remarks>
    /// <param name="snapshot">The destination stream.</param>
    /// <exception cref="NotSupportedException">
    /// The state machine does not support snapshots. The log is then kept in full and replayed at each start.
    /// If System.Text.Json threw the exception, or a snapshot already exists, it is treated like any other exception:
    /// this snapshot fails and is retried, and the node reports the failure and keeps applying commands.
    /// </exception>
    void Save(Stream snapshot);

    /// <summary>
    /// Replaces the entire state with one that was saved on this node or another. May also be called after
    /// <see cref="Apply"/> has thrown.
    /// </summary>
    /// <param name="snapshot">
    /// A stream that contains exactly the output of <see cref="Save"/>. The bytes are verified as they are read.
    /// </param>
    void Load(Stream snapshot);
}
