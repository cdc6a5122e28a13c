using Graft.Archive;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>An archive opened for reading by a command.</summary>
/// <param name="Store">The object store.</param>
/// <param name="Keys">The decryption keys.</param>
/// <param name="Url">The URL as the user entered it, for use in suggested commands.</param>
internal sealed record OpenArchive(IArchiveStore Store, ArchiveKeys Keys, string Url) : IDisposable
{
    public void Dispose() => Store.Dispose();

    /// <summary>Lists the clusters that have data in the archive.</summary>
    /// <exception cref="FailureException">The archive is empty.</exception>
    /// <exception cref="ArchiveException">The storage does not respond.</exception>
    internal async Task<IReadOnlyList<ClusterId>> ListAsync(CancellationToken cancellation) =>
        await InventoryReader.ListClustersAsync(Store, cancellation) is { Count: > 0 } there
            ? there
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"there is no archive in {Store.Location}")
                {
                    Facts = ["nodes write to it once they are started with --archive"],
                }
            );
}
