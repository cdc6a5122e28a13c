namespace Graft.Sqlite;

/// <summary>
/// A temporary file that buffers an upload on a node's disk, and stops before the disk is full. Deleted when disposed.
/// </summary>
/// <param name="path">The file to create.</param>
/// <param name="space">The disk's space; null if it is not monitored.</param>
internal sealed class UploadFile(string path, DiskSpace? space)
    : FileStream(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, 0, FileOptions.DeleteOnClose)
{
    private const long StepBytes = 1 << 20;

    private long _reservedBytes;

    /// <inheritdoc/>
    /// <exception cref="RejectedException">The upload doesn't fit.</exception>
    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer,
        CancellationToken cancellationToken = default
    )
    {
        if (space is not null && Position + buffer.Length > _reservedBytes)
        {
            long bytes = buffer.Length + StepBytes;
            await space.ReclaimAsync(bytes, cancellationToken);
            if (!space.HasSpaceFor(bytes))
            {
                throw new RejectedException(
                    RejectReason.DiskFull,
                    "Not enough disk space on this node to buffer the upload for replication. Nothing was loaded. "
                        + $"Free disk space, or send the upload to another node.{space.ExplainUsage()}"
                );
            }

            _reservedBytes += bytes;
            space.Ledger.AddTemporary(bytes);
        }

        await base.WriteAsync(buffer, cancellationToken);
    }

    protected override void Dispose(bool disposing)
    {
        space?.Ledger.AddTemporary(-Interlocked.Exchange(ref _reservedBytes, 0));
        base.Dispose(disposing);
    }
}
