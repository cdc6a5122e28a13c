using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Receives another node's snapshot file in pieces, and publishes it once it is complete.</summary>
/// <remarks>
/// <para>
/// Not thread-safe. The header, each chunk and the footer are written to the file only after verification; see
/// "Receiving a snapshot" in docs/internals/snapshot-format.md.
/// </para>
/// <para>
/// Disposing the receiver without <see cref="Complete"/> keeps the partial file, from which
/// <see cref="SnapshotStore.OpenReceive"/> resumes.
/// </para>
/// </remarks>
internal sealed class SnapshotReceiver : IDisposable
{
    private const int ReadBytes = 64 * 1024;
    private const long NoOffset = -1;

    private readonly SnapshotFile _file;
    private readonly Snapshot _snapshot;
    private readonly SnapshotExpectation _expectation;
    private SnapshotParser _parser;
    private long _refusedAt = NoOffset;

    internal SnapshotReceiver(SnapshotFile file, Snapshot snapshot, SnapshotExpectation expectation)
    {
        (_file, _snapshot, _expectation) = (file, snapshot, expectation);
        _parser = new SnapshotParser(expectation);
    }

    /// <summary>
    /// The offset at which the next piece must start. After a crash or reopening, this is the end of the last valid
    /// chunk.
    /// </summary>
    public long ResumeOffset => _parser.Position;

    /// <summary>
    /// The number of bytes that are verified and written, and would survive a process exit. Never more than
    /// <see cref="ResumeOffset"/>.
    /// </summary>
    public long VerifiedBytes => _parser.VerifiedBytes;

    /// <summary>The announced length of the file.</summary>
    public long TotalBytes => _snapshot.Bytes;

    /// <summary>
    /// Whether the whole file has been received and verified, so that <see cref="Complete"/> can be called.
    /// </summary>
    public bool IsWhole => _parser.Footer is not null;

    /// <summary>Accepts the next piece of the sender's file.</summary>
    /// <param name="offset">The file offset of the piece. Must equal <see cref="ResumeOffset"/>.</param>
    /// <param name="bytes">The piece, of any size.</param>
    /// <returns>The outcome and the next offset. An invalid piece is reported here, not thrown.</returns>
    /// <exception cref="SnapshotException">
    /// <see cref="SnapshotError.NoSpace"/>. The data received so far was deleted.
    /// </exception>
    /// <exception cref="StorageFailedException">
    /// The store has failed permanently, in this or an earlier call.
    /// </exception>
    /// <exception cref="ObjectDisposedException">
    /// The receiver was completed, abandoned or disposed, or an earlier disk write failed.
    /// </exception>
    public SnapshotReceipt Write(long offset, ReadOnlySpan<byte> bytes)
    {
        ObjectDisposedException.ThrowIf(!_file.IsOpen, this);
        if (offset != ResumeOffset)
        {
            return new SnapshotReceipt(SnapshotReceiptOutcome.WrongOffset, ResumeOffset, null);
        }

        if (bytes.Length > TotalBytes - offset)
        {
            return new SnapshotReceipt(SnapshotReceiptOutcome.BehindEnd, ResumeOffset, null);
        }

        SnapshotFault? fault = Take(bytes);
        if (fault is null)
        {
            return new SnapshotReceipt(SnapshotReceiptOutcome.Accepted, ResumeOffset, null);
        }

        // A unit that fails twice is not a transmission error: the sender's file differs from the one we started with.
        if (_refusedAt == VerifiedBytes)
        {
            Restart();
        }
        else
        {
            _refusedAt = VerifiedBytes;
        }

        SnapshotReceiptOutcome outcome = fault.Validity switch
        {
            SnapshotValidity.OtherCluster => SnapshotReceiptOutcome.OtherCluster,
            SnapshotValidity.UnknownFormat => SnapshotReceiptOutcome.UnknownFormat,
            _ => SnapshotReceiptOutcome.Damaged,
        };
        return new SnapshotReceipt(outcome, ResumeOffset, fault);
    }

    /// <summary>
    /// Makes the file and its name durable and publishes the snapshot, like <see cref="SnapshotWriter.Complete"/>.
    /// </summary>
    /// <returns>The announced snapshot.</returns>
    /// <exception cref="SnapshotException">
    /// <see cref="SnapshotError.Incomplete"/>, in which case continue at <see cref="ResumeOffset"/>, or
    /// <see cref="SnapshotError.NoSpace"/>.
    /// </exception>
    /// <exception cref="StorageFailedException">
    /// The store has failed permanently. Whether the snapshot was published is unknown until the next start.
    /// </exception>
    /// <exception cref="ObjectDisposedException">
    /// The receiver was completed, abandoned or disposed, or an earlier disk write failed.
    /// </exception>
    public Snapshot Complete()
    {
        ObjectDisposedException.ThrowIf(!_file.IsOpen, this);
        if (!IsWhole)
        {
            throw new SnapshotException(
                SnapshotError.Incomplete,
                _file.Path,
                $"the transfer is incomplete: only {ResumeOffset} of {TotalBytes} bytes have been received."
            );
        }

        _file.Publish();
        _parser.Dispose();
        return _snapshot;
    }

    /// <summary>
    /// Cancels the transfer and deletes the received data. Does nothing after <see cref="Complete"/>.
    /// </summary>
    public void Abandon()
    {
        _file.Abandon();
        _parser.Dispose();
    }

    /// <summary>
    /// Closes the file. The verified data is kept, so that a transfer of the same snapshot can resume.
    /// </summary>
    public void Dispose()
    {
        _file.Close();
        _parser.Dispose();
    }

    /// <summary>
    /// Replays the data left by an earlier transfer, as if it came from the sender (D5 in
    /// docs/internals/snapshot-format.md).
    /// </summary>
    internal void Resume()
    {
        byte[] buffer = new byte[ReadBytes];
        SnapshotFault? fault = null;
        int read;
        do
        {
            // Units are written back where they were read, so a write never overtakes the next read.
            read = TryRead(buffer, ResumeOffset);
            fault = Take(buffer.AsSpan(0, read));
        } while (read > 0 && fault is null);

        _parser.DropUnit();
        _file.Truncate(VerifiedBytes);
    }

    private SnapshotFault? Take(ReadOnlySpan<byte> bytes)
    {
        while (_parser.TryTake(ref bytes, out SnapshotFault? fault) || fault is not null)
        {
            if (fault is not null)
            {
                return fault;
            }

            if (IsWhole && VerifiedBytes != TotalBytes)
            {
                fault = SnapshotFormat.Damaged(
                    VerifiedBytes,
                    $"the announced length of {TotalBytes} bytes",
                    "the end of the file"
                );
                Restart();
                return fault;
            }

            _file.Append(_parser.Unit);
            _refusedAt = NoOffset;
        }

        return null;
    }

    private int TryRead(Span<byte> buffer, long offset)
    {
        try
        {
            return _file.Read(buffer, offset);
        }
        catch (DiskException)
        {
            // Unreadable data is simply received and written again.
            return 0;
        }
    }

    private void Restart()
    {
        _parser.Dispose();
        _parser = new SnapshotParser(_expectation);
        _refusedAt = NoOffset;
        _file.Truncate(0);
    }
}
