namespace Graft;

/// <summary>How a query of an <see cref="ILockingStateMachine"/> relates to its transactions.</summary>
internal enum QueryUse
{
    /// <summary>The query reads the committed state.</summary>
    Ordinary,

    /// <summary>The query waits for the write lock, which orders it after the writes in flight.</summary>
    TakesLock,

    /// <summary>The query is a call of an open transaction, which has its own view of the state.</summary>
    InTransaction,
}
