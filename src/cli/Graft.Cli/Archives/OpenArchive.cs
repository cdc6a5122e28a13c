using Graft.Archive;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>An archive opened for reading by a command.</summary>
/// <param name="Store">The object store.</param>
/// <param name="Keys">The decryption keys.</param>
/// <param name="Url">The URL as entered by the user, for use in suggested commands.</param>
internal sealed record OpenArchive(IArchiveStore Store, ArchiveKeys Keys, string Url) : IDisposable
{
    /// <summary>The flag that selects the cluster being read, with a leading space. Empty for the only one.</summary>
    internal string ClusterSelector { get; set; } = "";

    /// <summary>The flags that select the database being read, with a leading space. Empty for the only one.</summary>
    internal string Selector { get; set; } = "";

    /// <summary>The database that an interrupted restore has created. It is archived too, but lacks the data.</summary>
    internal (ClusterId Cluster, GroupId Group)? UnfinishedTarget { get; set; }

    /// <summary>The URL and the selectors, for suggested commands.</summary>
    internal string Arguments => ShellWord.Of(Url) + ClusterSelector + Selector;

    public void Dispose() => Store.Dispose();

    /// <summary>Lists the clusters that have data in the archive.</summary>
    /// <exception cref="FailureException">The archive is empty.</exception>
    /// <exception cref="ArchiveException">The storage does not respond.</exception>
    internal async Task<IReadOnlyList<ClusterId>> ListAsync(CancellationToken cancellation) =>
        await InventoryReader.ListClustersAsync(Store, cancellation) is { Count: > 0 } clusters
            ? clusters
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"no archive found in {Store.Location}")
                {
                    Facts = ["to create an archive, start the nodes with --archive"],
                }
            );
}
