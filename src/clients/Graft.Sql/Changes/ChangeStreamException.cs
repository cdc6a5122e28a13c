namespace Graft.Sqlite;

/// <summary>Thrown when a stream of row changes can't start or continue. The message says what to do.</summary>
/// <param name="error">The reason.</param>
/// <param name="message">A description of the failure.</param>
/// <param name="oldestPosition">The lowest position that a stream can start after; 0 if unknown.</param>
public sealed class ChangeStreamException(ChangeStreamError error, string message, long oldestPosition)
    : GraftException(message)
{
    /// <summary>Gets the reason.</summary>
    public ChangeStreamError Error { get; } = error;

    /// <summary>Gets the lowest position that a stream can start after; 0 if unknown.</summary>
    public long OldestPosition { get; } = oldestPosition;
}
