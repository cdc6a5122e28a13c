using System.Buffers;

namespace Graft.Network;

/// <summary>The source of the buffers for messages, entries and results, which may be large.</summary>
internal static class NetworkBuffers
{
    /// <summary>The pool. A process with a heap limit replaces it with a bounded one before it starts a node.</summary>
    internal static ArrayPool<byte> Pool { get; set; } = ArrayPool<byte>.Shared;
}
