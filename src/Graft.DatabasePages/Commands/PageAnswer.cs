using System.Text;

namespace Graft.DatabasePages;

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

    private static readonly byte[] Done = [(byte)PageVerdict.Done];
    private static readonly byte[] RunIsOver = [(byte)PageVerdict.RunIsOver];

    internal ReadOnlyMemory<byte> Encode() =>
        Verdict switch
        {
            PageVerdict.Done => Done,
            PageVerdict.RunIsOver => RunIsOver,
            _ => (byte[])[(byte)Verdict, .. Encoding.UTF8.GetBytes(Reason)],
        };

    internal static PageAnswer Read(ReadOnlySpan<byte> from) =>
        from.Length == 0
            ? new PageAnswer(PageVerdict.Refused, "The state machine returned an empty result.")
            : new PageAnswer((PageVerdict)from[0], Encoding.UTF8.GetString(from[1..]));
}
