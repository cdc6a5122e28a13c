namespace Graft.Sqlite;

/// <summary>
/// Charges this thread's allocations to a node's budget until it is disposed. Only work that may fail runs in a scope:
/// queries, open transactions and uncommitted executions. Committed entries are applied outside any scope.
/// </summary>
internal sealed unsafe class MemoryScope : IDisposable
{
    // The C library keeps freed blocks for the thread that allocated them, where other statements can't reuse them.
    private const long TrimmedBytesMin = 32 << 20;

    private const long ConnectionBytes = 1 << 20;

    [ThreadStatic]
    private static MemoryScope? _current;

#pragma warning disable CA2213 // Disposed by the code that entered it.
    private readonly MemoryScope? _outer = _current;
#pragma warning restore CA2213
    private readonly HeapLimit? _outerHeap = HeapLimit.OfThread;
    private readonly SqliteMemory _memory;
    private readonly bool _isWrite;
    private long _peak;
    private long _granted = long.MinValue;

    private MemoryScope(SqliteMemory memory, bool isWrite) => (_memory, _isWrite) = (memory, isWrite);

    /// <summary>This thread's scope; null if its allocations are not limited.</summary>
    internal static MemoryScope? Current => _current;

    /// <summary>The bytes allocated in this scope, minus those freed.</summary>
    internal long Growth { get; private set; }

    /// <summary>Whether an allocation has been refused.</summary>
    internal bool WasRefused { get; private set; }

    /// <summary>Whether the connection has added to its caches, and the node has no room to keep them.</summary>
    internal bool MustReleaseCaches => Growth > 0 && _memory.IsUnderPressure;

    /// <summary>Begins a scope. Returns null if the node has no budget.</summary>
    internal static MemoryScope? Enter(SqliteMemory? memory, bool isWrite = false)
    {
        if (memory is null)
        {
            return null;
        }

        var scope = new MemoryScope(memory, isWrite);
        (_current, HeapLimit.OfThread) = (scope, HeapLimit.OfProcess);
        return scope;
    }

    /// <summary>Whether an exception reports a lack of native or managed memory.</summary>
    internal static bool IsShortage(Exception exception) =>
        exception is OutOfMemoryException
        || (exception is SqliteException { Code: var code } && ResultCode.Primary(code) == ResultCode.NoMemory);

    /// <summary>
    /// Fails the work if an allocation was refused. SQLite and its virtual tables may ignore a failed allocation, or
    /// report it with another code, and neither may influence a write's effects.
    /// </summary>
    /// <exception cref="SqliteException">An allocation was refused.</exception>
    internal static void ThrowIfRefused()
    {
        if (_current is { WasRefused: true })
        {
            throw new SqliteException(ResultCode.NoMemory, "out of memory");
        }
    }

    /// <summary>
    /// Grants the memory for opening a connection in advance, so that none is left without some of its functions.
    /// </summary>
    /// <exception cref="SqliteException">The budget has no room.</exception>
    internal static void GrantConnection()
    {
        if (_current is { } scope && scope.TryCharge(ConnectionBytes) != null)
        {
            scope._granted = scope.Growth;
            scope._memory.Charge(-ConnectionBytes);
            scope.RecordFreed(ConnectionBytes);
        }

        ThrowIfRefused();
    }

    public void Dispose()
    {
        (_current, HeapLimit.OfThread) = (_outer, _outerHeap);
        if (_peak - Growth >= TrimmedBytesMin)
        {
            NativeHeap.Return();
        }
    }

    /// <summary>Returns the counter that was charged; null if the allocation is refused.</summary>
    internal long* TryCharge(long bytes)
    {
        if (Growth + bytes <= _granted)
        {
            _memory.Charge(bytes);
        }
        else if (!_memory.TryCharge(bytes, Growth, _isWrite))
        {
            if (!WasRefused)
            {
                WasRefused = true;
                _memory.CountRefusal();
            }

            return null;
        }

        Growth += bytes;
        _peak = Math.Max(_peak, Growth);
        return _memory.Counter;
    }

    internal void RecordFreed(long bytes) => Growth -= bytes;
}
