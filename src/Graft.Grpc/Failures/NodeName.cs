using System.Globalization;
using Graft.Consensus;

namespace Graft.Grpc;

/// <summary>Parses node ids in the format of <see cref="NodeId.ToString"/>.</summary>
internal static class NodeName
{
    internal static bool TryRead(string text, out NodeId node)
    {
        ReadOnlySpan<char> digits = text.AsSpan(text.StartsWith('n') ? 1 : 0);
        bool isRead = ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ulong value);
        node = new NodeId(value);
        return isRead;
    }

    /// <exception cref="RejectedException">The string is not a node id.</exception>
    internal static NodeId Read(string text) =>
        TryRead(text, out NodeId node)
            ? node
            : throw new RejectedException(
                RejectReason.Malformed,
                $"'{text}' is no id of a node. An id looks like n4711. Members.List has all."
            );
}
