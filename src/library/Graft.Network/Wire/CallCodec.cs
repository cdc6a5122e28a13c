using System.Buffers;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Encodes the fixed fields of requests and responses (docs/internals/wire-format.md, section 5). The call id is in the
/// frame header.
/// </summary>
internal static class CallCodec
{
    /// <summary>Method (2), group (8), hops (1), zero (1), remaining timeout in milliseconds (4).</summary>
    internal const int RequestHeadBytes = 16;

    /// <summary>Status (2), zero (2), retry delay in milliseconds (4).</summary>
    internal const int ResponseHeadBytes = 8;

    internal static void WriteRequest(
        Span<byte> destination,
        ushort method,
        GroupId group,
        byte hops,
        TimeSpan remaining
    )
    {
        var writer = new WireWriter(destination);
        writer.Write(method);
        writer.Write(group.Value);
        writer.Write(hops);
        writer.Write((byte)0);
        writer.Write(Milliseconds(remaining));
    }

    /// <summary>Parses the fixed fields at the start of a request body.</summary>
    internal static bool TryReadRequest(
        in ReadOnlySequence<byte> body,
        out ushort method,
        out GroupId group,
        out byte hops,
        out TimeSpan remaining
    )
    {
        var reader = new WireReader(HeadOf(body, stackalloc byte[RequestHeadBytes]));
        method = reader.ReadUInt16();
        group = new GroupId(reader.ReadUInt64());
        hops = reader.ReadByte();
        bool isZero = reader.ReadByte() == 0;

        // Cap at one day: timers accept at most 2^32 - 2 ms, and no caller waits longer than a day.
        remaining = TimeSpan.FromMilliseconds(Math.Min(reader.ReadUInt32(), DayMilliseconds));
        return isZero && !reader.HasFailed;
    }

    internal static void WriteResponse(Span<byte> destination, ushort status, TimeSpan retryAfter)
    {
        var writer = new WireWriter(destination);
        writer.Write(status);
        writer.Write((ushort)0);
        writer.Write(Milliseconds(retryAfter));
    }

    /// <summary>Parses the fixed fields at the start of a response body.</summary>
    internal static bool TryReadResponse(in ReadOnlySequence<byte> body, out ushort status, out TimeSpan retryAfter)
    {
        var reader = new WireReader(HeadOf(body, stackalloc byte[ResponseHeadBytes]));
        status = reader.ReadUInt16();
        bool isZero = reader.ReadUInt16() == 0;
        retryAfter = TimeSpan.FromMilliseconds(reader.ReadUInt32());
        return isZero && !reader.HasFailed;
    }

    // Returns an empty span if the body is too short, so that reading any field fails.
    private static ReadOnlySpan<byte> HeadOf(in ReadOnlySequence<byte> body, Span<byte> head)
    {
        if (body.Length < head.Length)
        {
            return default;
        }

        body.Slice(0, head.Length).CopyTo(head);
        return head;
    }

    // The cap on a request's timeout. The Milliseconds method rounds durations up, so a deadline one tick away does not
    // count as expired.
    private const uint DayMilliseconds = 86_400_000;

    private static uint Milliseconds(TimeSpan span) =>
        (uint)Math.Clamp(Math.Ceiling(span.TotalMilliseconds), 0, uint.MaxValue);
}
