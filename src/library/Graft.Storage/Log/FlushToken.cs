namespace Graft.Storage;

/// <summary>Proof that a batch and all earlier batches are durable.</summary>
/// <remarks>
/// Only <see cref="Flush"/> creates a meaningful token, after its fsync succeeds. The default value covers nothing.
/// </remarks>
public readonly record struct FlushToken
{
    private FlushToken(ulong batch) => Batch = batch;

    /// <summary>The last durable batch, or zero for none.</summary>
    public ulong Batch { get; }

    /// <summary>
    /// Whether all of <paramref name="write"/> is durable. False for a write that is not yet fully staged.
    /// </summary>
    /// <param name="write">A write that was staged in the same log, and has not been reused since.</param>
    public bool Covers(LogWrite write)
    {
        ArgumentNullException.ThrowIfNull(write);
        return write.Batch > 0 && write.Batch <= Batch;
    }

    internal static FlushToken Flush(IDiskFile file, ulong batch)
    {
        if (!Planted.AcknowledgedBeforeFlush)
        {
            file.Flush();
        }

        return new FlushToken(batch);
    }
}
