using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>A message from another node, with any attached entries.</summary>
internal abstract class ReceivedMessage : IEntryOwner
{
    internal Message Message { get; set; }

    /// <summary>
    /// The entries of an append request, in order. Their bytes are valid until this message is released.
    /// </summary>
    internal abstract ReadOnlySpan<StoredEntry> Entries { get; }

    /// <summary>Releases the network frame of a message without entries. The message stays valid.</summary>
    internal virtual void ReleaseFrame() { }

    public abstract void Release();
}
