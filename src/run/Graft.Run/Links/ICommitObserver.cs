namespace Graft.Run;

/// <summary>Observes the transactions of one database as they are replicated. Calls are never concurrent.</summary>
internal interface ICommitObserver
{
    /// <summary>Adds pages to the current transaction. If a page is added twice, the later one counts.</summary>
    void Add(ReadOnlySpan<uint> numbers, ReadOnlySpan<byte> pages);

    /// <summary>
    /// Called when a quorum has stored the transaction, before the application can complete the commit.
    /// </summary>
    /// <param name="size">The size of the database afterwards, in pages.</param>
    void Commit(uint size);

    /// <summary>Called when the transaction is rejected or abandoned.</summary>
    void Discard();
}
