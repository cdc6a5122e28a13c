namespace Graft.Simulation.Nodes;

/// <summary>A committed version of a replica's pages, which later commits must not change.</summary>
internal interface IPinnedPages : IDisposable
{
    /// <summary>The checksum that the replica maintains. Reads no page.</summary>
    UInt128 Checksum { get; }

    /// <summary>Reads all pages.</summary>
    /// <returns>
    /// A hash of the bytes, and the digest of the contents (<see cref="SubjectPages.ContentsOf"/>).
    /// </returns>
    (UInt128 Bytes, UInt128 Contents) Read();
}
