using Graft.Consensus;

namespace Graft.Network;

/// <summary>A request as received by the serving node.</summary>
internal sealed class CallRequest
{
    private readonly Outbox _outbox;
    private readonly ulong _id;

    internal CallRequest(Outbox outbox, ulong id, Hello hello, IReadOnlyList<string> peerNames) =>
        (_outbox, _id, Caller, PeerNames) = (outbox, id, hello, peerNames);

    /// <summary>The method number, as defined by the host.</summary>
    public required ushort Method { get; init; }

    /// <summary>The target group.</summary>
    public required GroupId Group { get; init; }

    /// <summary>The number of times the request was forwarded before arriving here.</summary>
    public required byte Hops { get; init; }

    /// <summary>The time that remained of the caller's timeout when the request arrived.</summary>
    public required TimeSpan Remaining { get; init; }

    /// <summary>
    /// The opaque request body. Valid until the task returned by <see cref="IEndpointHost.ServeAsync"/> completes.
    /// </summary>
    public required ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>The handshake that the caller sent on this connection.</summary>
    public Hello Caller { get; }

    /// <summary>The names in the caller's certificate; empty without mutual TLS.</summary>
    public IReadOnlyList<string> PeerNames { get; }

    /// <summary>Canceled when the caller's connection closes, which may be long after the call has ended.</summary>
    internal CancellationToken Disconnected { get; init; }

    /// <summary>Pushes an item, such as a progress report, to the caller before the response. Never blocks.</summary>
    /// <param name="item">The item, at most <see cref="WireLimits.ItemBytesMax"/> bytes.</param>
    /// <returns>False if the item was dropped because the caller reads too slowly or has disconnected.</returns>
    /// <exception cref="ArgumentException">The item is too long.</exception>
    public bool Push(ReadOnlySpan<byte> item) =>
        item.Length <= WireLimits.ItemBytesMax
            ? _outbox.TryAdd(FrameType.Item, _id, item, default, out _)
            : throw new ArgumentException(
                $"The item must be at most {WireLimits.ItemBytesMax} bytes, but was {item.Length}.",
                nameof(item)
            );
}
