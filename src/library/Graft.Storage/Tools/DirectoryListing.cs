using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The identity information of a data directory.</summary>
/// <param name="Cluster">The cluster that the directory belongs to, or null if the identity can't be read.</param>
/// <param name="Node">The node that the directory belongs to, or null if the identity can't be read.</param>
/// <param name="Incarnation">The recorded number of starts.</param>
/// <param name="NewestSegment">The newest segment that is known to have a durable batch.</param>
/// <param name="Identity">A description of the state of the <c>identity</c> file.</param>
/// <param name="Holder">
/// The last process that locked the directory, or null if none has. That process may or may not still be running. A
/// tool that inspects a directory in use may report a write in progress as torn.
/// </param>
internal sealed record DirectoryListing(
    ClusterId? Cluster,
    NodeId? Node,
    uint Incarnation,
    ulong NewestSegment,
    string Identity,
    string? Holder
)
{
    /// <summary>The <see cref="Identity"/> of an intact file. Also a JSON value of <c>graft log verify</c>.</summary>
    internal const string Intact = "sound";

    /// <summary>
    /// The I/O error that prevented reading the identity, or null if there was none or the other copy is valid. A retry
    /// may succeed.
    /// </summary>
    public DiskException? Unreadable { get; init; }

    /// <summary>
    /// The salt that is mixed into the records, or null if the identity can't be read. Never display the salt, because
    /// it protects against forged records.
    /// </summary>
    internal ulong? Salt { get; init; }

    /// <summary>Whether both copies of the identity are intact.</summary>
    internal bool IsIntact => Identity == Intact;
}
