namespace Graft.Sqlite;

/// <summary>The digest under effects replication, where all nodes have the same bytes.</summary>
/// <param name="pageCount">The number of pages.</param>
/// <param name="checksum">The sum of the page hashes, against which the store verifies reads and scrubs.</param>
internal sealed class ChecksumDigest(uint pageCount, ulong checksum) : IStateDigest
{
    public ValueTask<UInt128> ComputeAsync(CancellationToken cancellation) => new(new UInt128(pageCount, checksum));

    public void Dispose() { }
}
