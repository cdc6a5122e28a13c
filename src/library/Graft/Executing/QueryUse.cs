namespace Graft;

/// <summary>
/// Classifies a query of an <see cref="ILockingStateMachine"/>. All values but the first denote the calls of a remote
/// SQL client.
/// </summary>
internal enum QueryUse
{
    /// <summary>The query reads the committed state.</summary>
    Ordinary,

    /// <summary>The call reads the committed state, or continues a large result.</summary>
    Reads,

    /// <summary>The call waits for the write lock, which orders it after the writes in flight.</summary>
    TakesLock,

    /// <summary>The call belongs to an open transaction, which has its own view of the state.</summary>
    InTransaction,
}
