using System.Globalization;
using Graft.Consensus;

namespace Graft.Grpc;

/// <summary>Parses node IDs in the format of <see cref="NodeId.ToString"/>.</summary>
internal static class NodeName
{
    internal static bool TryRead(string text, out NodeId node)
    {
        ReadOnlySpan<char> digits = text.AsSpan(text.StartsWith('n') ? 1 : 0);
        bool isRead = ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ulong value);
        node = new NodeId(value);
        return isRead;
    }

    /// <exception cref="RejectedException">The string is not a node ID.</exception>
    internal static NodeId Read(string text) =>
        TryRead(text, out NodeId node)
            ? node
            : throw new RejectedException(
                RejectReason.Malformed,
                $"Invalid node ID '{text}'. Expected an ID such as n4711. Call Members.List to see all node IDs."
            );
}
