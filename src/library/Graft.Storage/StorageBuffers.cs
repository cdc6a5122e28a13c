using System.Buffers;

namespace Graft.Storage;

/// <summary>The source of the buffers for reading and writing files, which may be large.</summary>
internal static class StorageBuffers
{
    /// <summary>The pool. A process with a heap limit replaces it with a bounded one before it starts a node.</summary>
    internal static ArrayPool<byte> Pool { get; set; } = ArrayPool<byte>.Shared;
}
