namespace Graft.Network;

/// <summary>
/// The remote side is reachable but rejected the connection, or is not the expected node. Only the handshake was sent.
/// </summary>
internal sealed class HelloRefusedException : IOException
{
    internal HelloRefusedException(NodeAddress address, HelloRefusal refusal)
        : base(
            refusal.Code == HelloRefusal.OlderRelease
                ? $"Can't connect to {address}: {refusal}"
                : $"{address} rejected the connection: {refusal}"
        )
    {
        Refusal = refusal;
    }

    /// <summary>Gets the reason, as reported by the side that refused.</summary>
    public HelloRefusal Refusal { get; }
}
