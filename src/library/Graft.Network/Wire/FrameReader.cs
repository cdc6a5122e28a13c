using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Graft.Consensus;
using ReadResult = System.IO.Pipelines.ReadResult;

namespace Graft.Network;

/// <summary>Splits a connection's bytes into verified frames.</summary>
/// <remarks>
/// A frame is valid if both checksums match, the type is known, and the length is within the limit for that type. An
/// invalid frame closes the connection. Nothing is allocated based on a header: the bytes stay in the pipe until the
/// frame is complete.
/// <para>
/// The sender controls how long a frame stays incomplete, so a frame larger than <see cref="FreeBytes"/> reserves its
/// full length from a budget when the header arrives. If the budget is exhausted, the frame's bytes are discarded on
/// arrival and the frame is reported without a body. While a large frame is arriving, activity is reported only once
/// per <see cref="ProgressBytes"/> bytes. Otherwise a trickle of bytes could hold the reservation for days.
/// </para>
/// </remarks>
internal sealed class FrameReader
{
    /// <summary>
    /// Frames up to this length need no reservation, because each connection buffers at most one incomplete frame and
    /// the number of connections is limited.
    /// </summary>
    internal const int FreeBytes = 64 << 10;

    // The minimum progress per idle timeout. Even a modem is faster.
    private const int ProgressBytes = 8 << 10;

    private readonly PipeReader _input;
    private ReadOnlySequence<byte> _rest;
    private bool _hasRead;
    private bool _isCompleted;
    private int _lengthMax;
    private ByteBudget? _budget;
    private int _reserved;
    private FrameHeader _discardedHeader;
    private long _bytesToDiscard;
    private long _unreported;

    /// <param name="input">The connection's input.</param>
    /// <param name="lengthMax">The initial maximum body length; see <see cref="SetLimits"/>.</param>
    internal FrameReader(PipeReader input, int lengthMax = int.MaxValue) => (_input, _lengthMax) = (input, lengthMax);

    /// <summary>The header of the frame that <see cref="MoveNextAsync"/> last returned.</summary>
    internal FrameHeader Header { get; private set; }

    /// <summary>The current frame's body. Valid until the next call to <see cref="MoveNextAsync"/>.</summary>
    internal ReadOnlySequence<byte> Body { get; private set; }

    /// <summary>
    /// Whether the current frame was discarded for lack of budget. If so, <see cref="Body"/> is empty, but the header
    /// is intact.
    /// </summary>
    internal bool IsDiscarded { get; private set; }

    /// <summary>
    /// Called when bytes arrive, so that a partially received large frame on a slow link counts as progress.
    /// </summary>
    internal Action? OnBytes { get; set; }

    /// <summary>
    /// The error that stopped reading, or null if the other side closed the connection between frames.
    /// </summary>
    internal string? Error { get; private set; }

    /// <summary>Whether the connection was lost without any invalid data having been read.</summary>
    internal bool IsLost { get; private set; }

    /// <summary>Whether the other side sent a TLS record in place of the preamble or a handshake frame.</summary>
    internal bool HasReceivedTls { get; private set; }

    /// <summary>Waits for the next frame.</summary>
    /// <returns>
    /// False at the end of the stream or after a failure; see <see cref="Error"/>. Nothing that a peer sends can cause
    /// an exception.
    /// </returns>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    internal async ValueTask<bool> MoveNextAsync()
    {
        while (Error is null)
        {
            if (TryTake())
            {
                return true;
            }

            if (Error is not null || !await ReadMoreAsync())
            {
                break;
            }
        }

        if (Error is null && (!_rest.IsEmpty || _bytesToDiscard > 0))
        {
            Error = "The connection was closed in the middle of a frame.";
            HasReceivedTls = _rest.Length < FrameHeader.Size && TlsRecords.Begins(_rest, TlsRecords.Alert);
        }

        return false;
    }

    /// <summary>Sets the limits for subsequent frames, which are higher after the handshake.</summary>
    /// <param name="lengthMax">The maximum body length, in addition to the limit of each frame type.</param>
    /// <param name="budget">The budget for frames larger than <see cref="FreeBytes"/>, or null for none.</param>
    internal void SetLimits(int lengthMax, ByteBudget? budget) => (_lengthMax, _budget) = (lengthMax, budget);

    /// <summary>Releases the reservation of a partially received frame. Must be called when reading stops.</summary>
    internal void ReleaseBudget()
    {
        if (_reserved > 0)
        {
            _budget!.Leave(_reserved);
            _reserved = 0;
        }
    }

    /// <summary>Reads the connection's preamble.</summary>
    /// <returns>The connection kind, or null if the preamble is invalid or the connection closed first.</returns>
    internal async ValueTask<ConnectionKind?> ReadPreambleAsync()
    {
        while (_rest.Length < Preamble.Size)
        {
            if (!await ReadMoreAsync())
            {
                return null;
            }
        }

        bool isOurs = TryReadPreamble(out ConnectionKind kind);
        HasReceivedTls = TlsRecords.Begins(_rest, TlsRecords.Handshake);
        _rest = _rest.Slice(Preamble.Size);
        return isOurs ? kind : null;
    }

    private bool TryReadPreamble(out ConnectionKind kind)
    {
        Span<byte> bytes = stackalloc byte[Preamble.Size];
        _rest.Slice(0, Preamble.Size).CopyTo(bytes);
        return Preamble.TryRead(bytes, out kind);
    }

    private bool TryTake()
    {
        if (_bytesToDiscard > 0)
        {
            return TryDiscard();
        }

        if (_rest.Length < FrameHeader.Size)
        {
            return false;
        }

        if (!TryReadHeader(out FrameHeader header, out string error))
        {
            Error = error;
            return false;
        }

        if (header.Length > _lengthMax)
        {
            Error =
                $"A frame of type {header.Type} declares a length of {header.Length} bytes, which exceeds the "
                + $"current limit of {_lengthMax} bytes.";
            return false;
        }

        if (_rest.Length < FrameHeader.Size + header.Length)
        {
            return !TryReserve(header.Length) && TryDiscard(header);
        }

        ReleaseBudget();
        ReadOnlySequence<byte> body = _rest.Slice(FrameHeader.Size, header.Length);
        if (ChecksumOf(body) != header.BodyChecksum)
        {
            Error = $"The body of a frame of type {header.Type} is corrupt: checksum mismatch.";
            return false;
        }

        (Header, Body, IsDiscarded) = (header, body, false);
        _rest = _rest.Slice(body.End);
        return true;
    }

    private bool TryReserve(int length)
    {
        if (_budget is null || length <= FreeBytes || _reserved > 0)
        {
            return true;
        }

        bool fits = _budget.TryEnter(length);
        _reserved = fits ? length : 0;
        return fits;
    }

    private bool TryDiscard(in FrameHeader header)
    {
        (_discardedHeader, _bytesToDiscard) = (header, FrameHeader.Size + (long)header.Length);
        return TryDiscard();
    }

    private bool TryDiscard()
    {
        long part = Math.Min(_rest.Length, _bytesToDiscard);
        _rest = _rest.Slice(part);
        _bytesToDiscard -= part;
        if (_bytesToDiscard > 0)
        {
            return false;
        }

        (Header, Body, IsDiscarded) = (_discardedHeader, default, true);
        return true;
    }

    private void RecordProgress(long count)
    {
        _unreported += count;
        if ((_reserved == 0 && _bytesToDiscard == 0) || _unreported >= ProgressBytes)
        {
            _unreported = 0;
            OnBytes?.Invoke();
        }
    }

    private bool TryReadHeader(out FrameHeader header, out string error)
    {
        if (_rest.FirstSpan.Length >= FrameHeader.Size)
        {
            return FrameHeader.TryRead(_rest.FirstSpan, out header, out error);
        }

        Span<byte> bytes = stackalloc byte[FrameHeader.Size];
        _rest.Slice(0, FrameHeader.Size).CopyTo(bytes);
        return FrameHeader.TryRead(bytes, out header, out error);
    }

    private static uint ChecksumOf(in ReadOnlySequence<byte> body)
    {
        uint checksum = 0;
        foreach (ReadOnlyMemory<byte> part in body)
        {
            checksum = Crc32C.Continue(checksum, part.Span);
        }

        return checksum;
    }

    // Returns false at the end of the stream.
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<bool> ReadMoreAsync()
    {
        if (_isCompleted)
        {
            return false;
        }

        try
        {
            if (_hasRead)
            {
                _input.AdvanceTo(_rest.Start, _rest.End);
                _hasRead = false;
            }

            long before = _rest.Length;
            ReadResult result = await _input.ReadAsync();
            (_hasRead, _isCompleted, _rest) = (true, result.IsCompleted || result.IsCanceled, result.Buffer);
            bool hasMore = _rest.Length > before;
            if (hasMore)
            {
                RecordProgress(_rest.Length - before);
            }

            return !_isCompleted || hasMore;
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            (_isCompleted, _rest, IsLost) = (true, default, Error is null);
            Error ??= exception.Message;
            return false;
        }
    }
}
