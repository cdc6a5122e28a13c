namespace Graft;

/// <summary>
/// A captured state that is not affected by later commands. Disposed after being written or abandoned.
/// </summary>
public interface IStateImage : IDisposable
{
    /// <summary>
    /// Writes the state in a form that <see cref="IStateMachine.RestoreAsync"/> can read. Runs concurrently with the
    /// state machine.
    /// </summary>
    /// <remarks>
    /// If this method throws, no snapshot is taken and the log is kept. The next attempt uses a new image.
    /// </remarks>
    /// <param name="image">The destination stream. Writes block on disk I/O.</param>
    /// <param name="cancellation">Canceled when the node is stopping or the snapshot has become unnecessary.</param>
    ValueTask WriteAsync(Stream image, CancellationToken cancellation);
}
