using Graft.Consensus;

namespace Graft.Network;

/// <summary>A network event to be logged.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Remote">The remote address of the connection, or empty.</param>
/// <param name="Node">The remote node, if known.</param>
/// <param name="Text">A one-sentence description.</param>
public readonly record struct NetworkEvent(NetworkEventKind Kind, string Remote, NodeId? Node, string Text)
{
    /// <summary>How long another node may take to start before waiting for it is logged as a warning.</summary>
    internal static TimeSpan StartupGrace => TimeSpan.FromSeconds(15);

    /// <summary>The rejected handshake, if it could be parsed. The contents are not authenticated.</summary>
    public Hello? Hello { get; init; }

    /// <summary>Whether the event is expected while a node starts or stops.</summary>
    internal bool IsRoutine { get; init; }

    /// <summary>The code with which a peer refused this node's link, if it did.</summary>
    internal RefusalCode? Refusal { get; init; }
}

/// <summary>The kind of a <see cref="NetworkEvent"/>.</summary>
public enum NetworkEventKind
{
    /// <summary>This node refused a handshake.</summary>
    HelloRefused,

    /// <summary>
    /// A connection did not complete the handshake: the remote side used another protocol, timed out, or disconnected.
    /// </summary>
    HelloIncomplete,

    /// <summary>An accepted connection ended other than by a clean close between frames.</summary>
    ConnectionBroken,

    /// <summary>A newer connection from a node replaced that node's older connection.</summary>
    ConnectionReplaced,

    /// <summary>Too many connections had not completed their handshake, and one of them was closed.</summary>
    TooManyConnections,

    /// <summary>A link failed to connect. Reported when the reason changes, not for every attempt.</summary>
    LinkFailed,

    /// <summary>
    /// An append, or a whole batch of messages, was dropped because received messages already use too much memory.
    /// </summary>
    AppendDropped,

    /// <summary>A request was rejected because too many are in flight.</summary>
    CallOverloaded,

    /// <summary>The host threw an exception while serving a request. The caller received a failure status.</summary>
    CallFailed,

    /// <summary>A snapshot request was rejected, or a snapshot transfer was aborted.</summary>
    SnapshotBroken,

    /// <summary>A certificate was reloaded, or the reload failed and the previous certificate remains in use.</summary>
    Certificate,

    /// <summary>
    /// Accepting a connection failed, for example for lack of file handles. The listener retries after a second.
    /// </summary>
    ListenerFailed,
}
