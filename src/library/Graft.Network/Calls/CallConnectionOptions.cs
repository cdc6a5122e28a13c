using Graft.Consensus;

namespace Graft.Network;

/// <summary>The caller's identity and the timeouts of an RPC connection.</summary>
internal sealed record CallConnectionOptions
{
    /// <summary>The expected cluster, or zero to accept any.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>The caller's node ID, if the caller is a node.</summary>
    public NodeId? Node { get; init; }

    /// <summary>The caller's incarnation, if the caller is a node.</summary>
    public Incarnation Incarnation { get; init; }

    /// <summary>The expected node, or null to accept any.</summary>
    public NodeId? Expected { get; init; }

    /// <summary>The caller's advertised address, if the caller is a node that advertises one.</summary>
    public NodeAddress? Advertised { get; init; }

    /// <inheritdoc cref="Hello.Epoch"/>
    public Epoch Epoch { get; init; }

    /// <inheritdoc cref="Hello.Log"/>
    internal LogExtent Log { get; init; }

    /// <inheritdoc cref="Hello.GroupName"/>
    internal string? GroupName { get; init; }

    /// <summary>The ID of the group to select, which takes precedence over the name.</summary>
    internal GroupId? Group { get; init; }

    /// <summary>The credential to authenticate with, or null for no authentication.</summary>
    public Credential? Credential { get; init; }

    /// <summary>
    /// Whether to bind the authentication proof to the dialed address, and require mutual authentication. Use this for
    /// untrusted addresses, so that the server cannot relay the proof to authenticate elsewhere.
    /// </summary>
    internal bool BindsProofToAddress { get; init; }

    /// <inheritdoc cref="EndpointOptions.ConnectTimeout"/>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <inheritdoc cref="EndpointOptions.HelloTimeout"/>
    public TimeSpan HelloTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <inheritdoc cref="EndpointOptions.PingInterval"/>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <inheritdoc cref="EndpointOptions.SilenceMax"/>
    public TimeSpan SilenceMax { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The limit on queued request bytes. A call that exceeds the limit fails with <see cref="CallNotSentException"/>.
    /// The default fits two requests of maximum size.
    /// </summary>
    public int QueuedBytesMax { get; init; } = 2 * (WireLimits.CallBodyBytesMax + (64 << 10));
}
