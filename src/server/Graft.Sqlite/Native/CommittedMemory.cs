namespace Graft.Sqlite;

/// <summary>
/// Charges this thread's allocations for committed statements to a node's budget until it is disposed. They are never
/// refused, but leave less for queries. Not a <see cref="MemoryScope"/>, which may influence a statement's result.
/// </summary>
internal readonly struct CommittedMemory : IDisposable
{
    private readonly SqliteMemory? _outer;

    internal CommittedMemory(SqliteMemory? memory) => (_outer, Current) = (Current, memory);

    [field: ThreadStatic]
    internal static SqliteMemory? Current { get; private set; }

    public void Dispose() => Current = _outer;
}
