namespace Graft.Storage;

/// <summary>An open file of an <see cref="IDisk"/>.</summary>
/// <remarks>
/// Reads may run concurrently with each other and with one writer. Writes, <see cref="SetLength"/> and flushes must
/// come from one thread at a time. Unwritten bytes within the file's length read as zero.
/// </remarks>
public interface IDiskFile : IDisposable
{
    /// <summary>The current length, in bytes.</summary>
    /// <exception cref="DiskException">The length can't be determined.</exception>
    long Length { get; }

    /// <summary>
    /// Reads up to the buffer's length. May return fewer bytes for any reason, but returns zero only at or past the end
    /// of the file.
    /// </summary>
    /// <exception cref="DiskException">
    /// The read failed, for example on a bad sector. The buffer may be partly filled.
    /// </exception>
    int Read(Span<byte> buffer, long offset);

    /// <summary>Writes all of the data or throws. The data is durable after <see cref="Flush"/>.</summary>
    /// <exception cref="DiskException">
    /// The write failed, and any part of it may have been written. Also thrown, without writing, if an earlier flush of
    /// this file failed.
    /// </exception>
    void Write(ReadOnlySpan<byte> data, long offset);

    /// <summary>Writes the buffers consecutively, with a single vectored system call where available.</summary>
    /// <exception cref="DiskException">
    /// The write failed, and any part of it may have been written. Also thrown, without writing, if an earlier flush of
    /// this file failed.
    /// </exception>
    void Write(ReadOnlySpan<ReadOnlyMemory<byte>> pieces, long offset);

    /// <summary>
    /// Starts asynchronous writeback of a range, to shorten a subsequent <see cref="Flush"/>. This call is only a hint
    /// and makes nothing durable. Writeback errors are reported by the flush, but this call may throw if an earlier
    /// flush failed.
    /// </summary>
    void BeginFlush(long offset, long length) { }

    /// <summary>
    /// Makes all data written so far durable (fsync), including the file length needed to read it back.
    /// </summary>
    /// <exception cref="DiskException">
    /// The caller <em>cannot know</em> which data is durable. The system may have dropped the data and cleared the
    /// error, so that a second flush succeeds without writing anything (Rebello et al., ATC'20). Never retry; stop
    /// using the file.
    /// </exception>
    void Flush();

    /// <summary>
    /// Truncates the file or extends it with zeros. The new length is durable after <see cref="Flush"/>.
    /// </summary>
    /// <exception cref="DiskException">The file may have either length.</exception>
    void SetLength(long length);
}
