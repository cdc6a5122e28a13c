namespace Graft.Network;

/// <summary>A snapshot that another node fetches, exposed as opaque bytes.</summary>
internal interface ISnapshotSource : IDisposable
{
    /// <summary>Gets the total size, in bytes.</summary>
    long TotalBytes { get; }

    /// <summary>
    /// Gets an opaque checksum of the whole snapshot, which a resuming receiver uses to verify that the file is
    /// unchanged.
    /// </summary>
    uint Checksum { get; }

    /// <summary>Reads bytes at an offset. Calls do not overlap.</summary>
    /// <param name="offset">The offset to read from, at most <see cref="TotalBytes"/>.</param>
    /// <param name="buffer">The destination buffer.</param>
    /// <param name="cancellation">Canceled when the endpoint stops.</param>
    /// <returns>The number of bytes read. Must fill the buffer, except at the end of the snapshot.</returns>
    /// <exception cref="IOException">The snapshot cannot be read. The transfer is aborted.</exception>
    ValueTask<int> ReadAsync(long offset, Memory<byte> buffer, CancellationToken cancellation);
}
