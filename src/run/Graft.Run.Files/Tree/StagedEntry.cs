namespace Graft.Run.Files;

/// <summary>An upload, or the parts of a transaction. Mutable, because readers never see it.</summary>
/// <param name="id">The slot number.</param>
/// <param name="number">The number of the upload or of the transaction.</param>
internal sealed class StagedEntry(int id, ulong number)
{
    internal int Id => id;

    internal ulong Number => number;

    internal List<Extent> Extents { get; init; } = [];

    /// <summary>The number of stored blocks.</summary>
    internal uint Blocks { get; set; }

    /// <summary>The number of pages in the parts of a transaction.</summary>
    internal uint Pages { get; set; }

    /// <summary>The name of the transaction's database, or null for an upload.</summary>
    internal string? Database { get; init; }

    /// <summary>The state of the transaction, or null for an upload.</summary>
    internal OpenCommit? Transaction { get; set; }
}
