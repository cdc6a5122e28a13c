namespace Graft.Coordination;

/// <summary>Options for a distributed cache that is replicated in the memory of all nodes.</summary>
public sealed class GraftCacheOptions
{
    /// <summary>
    /// The name of the cache within the cluster. Applications that use the same name share its entries.
    /// </summary>
    public string Name { get; set; } = "default";

    /// <summary>
    /// The maximum total size of keys and values in bytes, counting an extra 128 bytes per entry. A full cache evicts
    /// the entries that were least recently set or refreshed, identically on every node.
    /// </summary>
    public long SizeLimit { get; set; } = 200 << 20;

    /// <summary>
    /// The read consistency. The default is linearizable: a read sees every previously acknowledged write.
    /// <see cref="ReadConsistency.Lease"/> is faster, but relies on the nodes' clocks. With
    /// <see cref="ReadConsistency.Local"/>, a read contacts no other node and may miss recent writes.
    /// </summary>
    public ReadConsistency Consistency { get; set; } = ReadConsistency.Linearizable;
}
