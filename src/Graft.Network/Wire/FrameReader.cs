using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Graft.Consensus;
using ReadResult = System.IO.Pipelines.ReadResult;

namespace Graft.Network;

/// <summary>Splits a connection's bytes into verified frames.</summary>
/// <remarks>
/// A frame is valid if both checksums match, its type is known, and its length is within the limit for that type. An
/// invalid frame closes the connection. Nothing is allocated based on a header: the bytes stay in the pipe until the
/// frame is complete.
/// <para>
/// The sender controls how long that takes, so a frame larger than <see cref="FreeBytes"/> reserves its full length
/// from a budget when its header arrives. If the budget is exhausted, the frame is discarded as it arrives and reported
/// without a body. For such frames, only every <see cref="ProgressBytes"/> count as activity. Otherwise a trickle of bytes
/// could hold the reservation for days.
/// </para>
/// </remarks>
internal sealed class FrameReader
{
    /// <summary>
    /// Frames up to this length need no reservation, because each connection has at most one and connections are
    /// limited.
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
    private FrameHeader _passed;
    private long _passing;
    private long _unreported;

    /// <param name="input">The connection's input.</param>
    /// <param name="lengthMax">The maximum body length until <see cref="SetLimits"/> changes it.</param>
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
    /// Called when bytes arrive, so that a large frame on a slow link counts as progress before it is complete.
    /// </summary>
    internal Action? OnBytes { get; set; }

    /// <summary>The reason that there is no next frame, or null if the other side closed between frames.</summary>
    internal string? Error { get; private set; }

    /// <summary>Whether the connection was lost without any invalid data having been read.</summary>
    internal bool IsLost { get; private set; }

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

        if (Error is null && (!_rest.IsEmpty || _passing > 0))
        {
            Error = "The connection ended in the middle of a frame.";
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
        if (_passing > 0)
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
                $"A frame of type {header.Type} claims {header.Length} bytes where at most {_lengthMax} are allowed.";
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
            Error = $"The body of a frame of type {header.Type} doesn't have its checksum.";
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
        (_passed, _passing) = (header, FrameHeader.Size + (long)header.Length);
        return TryDiscard();
    }

    private bool TryDiscard()
    {
        long part = Math.Min(_rest.Length, _passing);
        _rest = _rest.Slice(part);
        _passing -= part;
        if (_passing > 0)
        {
            return false;
        }

        (Header, Body, IsDiscarded) = (_passed, default, true);
        return true;
    }

    private void RecordProgress(long count)
    {
        _unreported += count;
        if ((_reserved == 0 && _passing == 0) || _unreported >= ProgressBytes)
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
