using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The response to <see cref="CallMethod.Profile"/>: what a member can do in one group.</summary>
/// <remarks>
/// <code>
/// priority u32 · supported version u32 · flags u8 · transfer target u64 · pause u64, in 100 ns
/// </code>
/// The flags are <see cref="IsContender"/> (1) and <see cref="IsOutOfService"/> (4). Flag 2 is always set: it tells a
/// joining node of release 0.6.0 that it may decline its promotion. Readers ignore other flags and trailing bytes.
/// </remarks>
/// <param name="Priority">The member's <see cref="NodeOptions.LeaderPriority"/>.</param>
/// <param name="SupportedVersion">The highest version that the member's state machine supports.</param>
/// <param name="IsContender">Whether the member is healthy and is about to claim leadership.</param>
/// <param name="TransferTarget">The node to which the member last transferred leadership on request.</param>
/// <param name="Pause">How much longer priorities must not displace that node.</param>
internal sealed record MemberProfile(
    int Priority,
    int SupportedVersion,
    bool IsContender,
    NodeId TransferTarget,
    TimeSpan Pause
)
{
    private const int Size = 25;

    /// <summary>Whether the group works on no node, so that no node can join it.</summary>
    internal bool IsOutOfService { get; init; }

    /// <summary>Queries a member.</summary>
    /// <returns>Null if the member doesn't respond, or doesn't host the group.</returns>
    internal static async Task<MemberProfile?> QueryAsync(
        Endpoint endpoint,
        NodeId member,
        GroupId group,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            CallReply reply = await endpoint.CallAsync(
                member,
                CallMethod.Profile,
                group,
                default,
                timeout,
                hops: 0,
                cancellation
            );
            return reply.Status == ReplyStatus.Done ? TryRead(reply.Body.Span) : null;
        }
        catch (CallException)
        {
            return null;
        }
    }

    /// <summary>Parses the output of <see cref="Encode"/>. Returns null if the input is malformed.</summary>
    internal static MemberProfile? TryRead(ReadOnlySpan<byte> body)
    {
        var reader = new WireReader(body);
        (int priority, int version, byte flags) = (
            (int)reader.ReadUInt32(),
            (int)reader.ReadUInt32(),
            reader.ReadByte()
        );
        var profile = new MemberProfile(
            priority,
            version,
            (flags & 1) != 0,
            new NodeId(reader.ReadUInt64()),
            new TimeSpan((long)Math.Min(reader.ReadUInt64(), (ulong)TimeSpan.TicksPerDay))
        )
        {
            IsOutOfService = (flags & 4) != 0,
        };
        return reader.HasFailed ? null : profile;
    }

    internal byte[] Encode()
    {
        byte[] body = new byte[Size];
        var writer = new WireWriter(body);
        writer.Write((uint)Priority);
        writer.Write((uint)SupportedVersion);
        writer.Write((byte)((IsContender ? 1 : 0) | 2 | (IsOutOfService ? 4 : 0)));
        writer.Write(TransferTarget.Value);
        writer.Write((ulong)Pause.Ticks);
        return body;
    }
}
