namespace Graft.Network;

/// <summary>Receives a fetched snapshot.</summary>
/// <remarks>
/// Methods are called on the fetch's loop, one at a time. An exception aborts the fetch and propagates to the code that
/// started the fetch.
/// </remarks>
internal interface ISnapshotSink
{
    /// <summary>
    /// Gets the offset to resume from, or zero for a new transfer. Read once, before the request is sent.
    /// </summary>
    long ResumeOffset { get; }

    /// <summary>Called when the sender has confirmed that the snapshot is available.</summary>
    /// <param name="totalBytes">The total size of the snapshot, in bytes.</param>
    /// <param name="checksum">
    /// An opaque checksum of the whole snapshot. A different checksum means a different file.
    /// </param>
    /// <returns>
    /// False to abort because the partial download belongs to a different file. The transfer must then restart from
    /// zero.
    /// </returns>
    bool Begin(long totalBytes, uint checksum);

    /// <summary>Receives the next bytes, in order and verified against the frame's checksum.</summary>
    /// <param name="offset">The offset of the bytes in the snapshot.</param>
    /// <param name="bytes">The bytes, valid only during the call.</param>
    /// <returns>False to abort because the bytes are unexpected or cannot be stored.</returns>
    bool Write(long offset, ReadOnlySpan<byte> bytes);
}
