using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>A follower's call of <see cref="CallMethod.WriteLock"/>. Repeating a call has no further effect.</summary>
/// <remarks>
/// <code>
/// request:  state u8 · token u64 · limit, 100 ns, u64 · idle time, 100 ns, u64 ·
///           the rest of the busy timeout, 100 ns, u64, which is all ones for none
/// response: state u8 · index u64 · whether others wait u8 · zero u64, which release 0.6.0 expects ·
///           the leader's time, 100 ns since 1970, u64, which is zero without a grant
/// </code>
/// </remarks>
internal static class LockCall
{
    private const ulong TicksMax = long.MaxValue / 4;

    /// <summary>Encodes a request. Its state asks the leader to queue, renew or release it.</summary>
    internal static byte[] Encode(LockRequest request, Instant now)
    {
        byte[] body = new byte[1 + (4 * sizeof(ulong))];
        var writer = new WireWriter(body);
        writer.Write((byte)request.State);
        writer.Write(request.Token);
        writer.Write((ulong)request.Limit.Ticks);
        writer.Write((ulong)request.Idle().Ticks);
        writer.Write(
            request.BusyAt == Instant.Never ? ulong.MaxValue : (ulong)Math.Max(0, (request.BusyAt - now).Ticks)
        );
        return body;
    }

    /// <summary>Decodes a response, and copies its other fields to the request; null on failure.</summary>
    internal static (WriteLockState State, LogIndex Index)? ReadReply(LockRequest request, CallReply reply, Instant now)
    {
        var reader = new WireReader(reply.Body.Span);
        (var state, var index) = ((WriteLockState)reader.ReadByte(), new LogIndex(reader.ReadUInt64()));
        request.HasWaiters = reader.ReadByte() == 1;
        reader.ReadUInt64();
        ulong ticks = reader.ReadUInt64();
        if (reply.Status != ReplyStatus.Done || reader.HasFailed)
        {
            return null;
        }

        // The transaction's thread reads the clock once the lock is granted, so a renewal doesn't change it.
        if (request.State == WriteLockState.Waiting && ticks is > 0 and < TicksMax)
        {
            request.LeaderClock = ((long)ticks, now);
        }

        return (state, index);
    }

    /// <summary>Serves a call. A grant is reported only when the earlier writes have been applied.</summary>
    /// <exception cref="RejectedException">The caller is not a member, or the request is malformed.</exception>
    internal static async Task<byte[]> ServeAsync(GroupActor group, NodeClock clock, CallRequest call)
    {
        var reader = new WireReader(call.Body.Span);
        (var asked, ulong token) = ((WriteLockState)reader.ReadByte(), reader.ReadUInt64());
        (ulong limit, ulong idle, ulong busyTimeout) = (reader.ReadUInt64(), reader.ReadUInt64(), reader.ReadUInt64());
        if (
            reader.HasFailed
            || Math.Max(limit, idle) > TicksMax
            || call.Caller.Node is not { } caller
            || !group.View.Membership.Contains(caller)
            || group.WriteLock is not { } writeLock
        )
        {
            throw new RejectedException(
                RejectReason.Malformed,
                $"The call is not a valid request for the write lock from a member of {group.Id}."
            );
        }

        var received = new LockRequest(token, new TimeSpan((long)limit), () => new TimeSpan((long)idle))
        {
            Peer = caller,
            Disconnected = call.Disconnected,
            BusyAt = busyTimeout > TicksMax ? Instant.Never : clock.Now + new TimeSpan((long)busyTimeout),
        };
        if (await writeLock.FindAsync(received, asked) is not { } request)
        {
            return EncodeReply(group.View.Role == Role.Leader ? WriteLockState.Yielded : WriteLockState.Lost);
        }

        if (!await clock.CompletesWithinAsync(request.Applied, WriteLock.RepeatInterval))
        {
            return EncodeReply(WriteLockState.Waiting);
        }

        await request.Granted;
        return EncodeReply(request.State, request, request.LeaderTimeAt(clock.Now));
    }

    private static byte[] EncodeReply(WriteLockState state, LockRequest? granted = null, DateTimeOffset? time = null)
    {
        byte[] body = new byte[2 + (3 * sizeof(ulong))];
        var writer = new WireWriter(body);
        writer.Write((byte)state);
        writer.Write(granted?.Index.Value ?? 0);
        writer.Write(granted is { HasWaiters: true } ? (byte)1 : (byte)0);
        writer.Write(0UL);
        writer.Write((ulong)Math.Max(0, (time - DateTimeOffset.UnixEpoch)?.Ticks ?? 0));
        return body;
    }
}
