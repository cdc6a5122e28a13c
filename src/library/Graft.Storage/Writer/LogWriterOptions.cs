namespace Graft.Storage;

/// <summary>Options for a log's writer.</summary>
internal sealed record LogWriterOptions
{
    /// <summary>
    /// How long the log must be idle before a mark (an empty batch that proves the last batch durable) is written. A
    /// shorter time narrows the window in which corruption of the last batch goes undetected, but costs an fsync
    /// whenever the log becomes idle. The default is 50 ms.
    /// </summary>
    public TimeSpan IdleMark { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Measures the flushes, or null to disable measuring.</summary>
    public FlushWatch? Watch { get; init; }

    /// <summary>
    /// An optional wrapper around the callback that runs the completions of durable writes. The wrapper must invoke the
    /// callback, and is used when nothing is staged for the next batch, or when several writes complete together. If
    /// null, the callback is invoked directly.
    /// </summary>
    public Action<Action>? Tell { get; init; }

    /// <summary>
    /// Called once when the log fails permanently, on the writer's thread or in <see cref="LogWriter.TryWrite"/>.
    /// </summary>
    public Action<StorageFailedException>? OnFailed { get; init; }
}
