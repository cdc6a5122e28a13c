using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The identity information of a data directory.</summary>
/// <param name="Cluster">The cluster that it belongs to, or null if that can't be read.</param>
/// <param name="Node">The node that it belongs to, or null if that can't be read.</param>
/// <param name="Incarnation">The recorded number of starts.</param>
/// <param name="NewestSegment">The newest segment that is known to have a durable batch.</param>
/// <param name="Identity">A description of the state of the <c>identity</c> file.</param>
/// <param name="Holder">
/// The last process that locked the directory, or null if none has. Reading can't reveal whether it is still running. A
/// tool that inspects a directory in use may see a write in progress and report it as torn.
/// </param>
public sealed record DirectoryListing(
    ClusterId? Cluster,
    NodeId? Node,
    uint Incarnation,
    ulong NewestSegment,
    string Identity,
    string? Holder
)
{
    /// <summary>
    /// The I/O error that prevented reading the identity, or null if there was none or the other copy is valid. A retry
    /// may succeed.
    /// </summary>
    public DiskException? Unreadable { get; init; }

    /// <summary>
    /// The salt that is mixed into the records, or null if it can't be read. Never display it: it protects against
    /// forged records.
    /// </summary>
    internal ulong? Salt { get; init; }
}
