namespace Graft.Supervisor;

/// <summary>The kinds of writes to a WAL file.</summary>
internal enum WalWrite
{
    /// <summary>A header or padding, which can't commit a transaction.</summary>
    Harmless,

    /// <summary>A page that isn't the last one of its transaction.</summary>
    Page,

    /// <summary>The last page of a transaction.</summary>
    Commit,

    /// <summary>A kind of write that SQLite never performs, and that could commit a transaction unnoticed.</summary>
    Unsupported,
}
