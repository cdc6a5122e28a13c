using Graft.Network;

namespace Graft.Client;

/// <summary>Records which node responded to an operation's calls, on a client that many operations share.</summary>
internal sealed class RespondingNode
{
    private static readonly AsyncLocal<RespondingNode?> Flowing = new();

    private volatile NodeChannel? _channel;

    /// <summary>The address of the node that responded last, or null if none has.</summary>
    internal NodeAddress? Address => _channel?.Address;

    /// <summary>Starts recording for the rest of the calling <c>async</c> method.</summary>
    internal static RespondingNode Observe() => Flowing.Value = new RespondingNode();

    internal static void Record(NodeChannel channel) => Flowing.Value?._channel = channel;
}
