using System.Buffers.Binary;
using System.Text;

namespace Graft.Run.Files;

/// <summary>The state machine's result for a command.</summary>
/// <param name="Verdict">The outcome.</param>
/// <param name="Reason">A human-readable reason for a rejection.</param>
internal readonly record struct PageAnswer(PageVerdict Verdict, string Reason = "")
{
    /// <summary>
    /// Whether the rejection discarded earlier parts of the same transaction. Not encoded, because only this node's
    /// journal needs the flag.
    /// </summary>
    internal bool IsDropped { get; init; }

    /// <summary>The position of the refused operation, for <see cref="PageVerdict.OperationRefused"/>.</summary>
    internal int Position { get; init; }

    private const int PositionEnd = 1 + sizeof(int);

    private static readonly byte[] Done = [(byte)PageVerdict.Done];
    private static readonly byte[] RunIsOver = [(byte)PageVerdict.RunIsOver];

    internal ReadOnlyMemory<byte> Encode() =>
        Verdict switch
        {
            PageVerdict.Done => Done,
            PageVerdict.RunIsOver => RunIsOver,
            PageVerdict.OperationRefused => EncodeWithPosition(),
            _ => (byte[])[(byte)Verdict, .. Encoding.UTF8.GetBytes(Reason)],
        };

    internal static PageAnswer Read(ReadOnlySpan<byte> from) =>
        from switch
        {
            [] => new PageAnswer(PageVerdict.Refused, "The state machine returned an empty result."),
            [(byte)PageVerdict.OperationRefused, _, _, _, _, .. var reason] => new PageAnswer(
                PageVerdict.OperationRefused,
                Encoding.UTF8.GetString(reason)
            )
            {
                Position = BinaryPrimitives.ReadInt32LittleEndian(from[1..]),
            },
            _ => new PageAnswer((PageVerdict)from[0], Encoding.UTF8.GetString(from[1..])),
        };

    private byte[] EncodeWithPosition()
    {
        byte[] bytes = new byte[PositionEnd + Encoding.UTF8.GetByteCount(Reason)];
        bytes[0] = (byte)Verdict;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(1), Position);
        Encoding.UTF8.GetBytes(Reason, bytes.AsSpan(PositionEnd));
        return bytes;
    }
}
