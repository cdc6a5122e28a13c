using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Makes a state machine execute each entry again before it applies the entry's effects, as an undo does, and records
/// the first entry whose result or pages differ from the logged ones.
/// </summary>
internal sealed class ReexecutionAudit : IWriterObserver
{
    private volatile string? _miss;
    private int _entries;

    /// <summary>Describes the first entry that wasn't reproduced; null if there is none. Thread-safe.</summary>
    internal string? Miss => _miss;

    /// <summary>The number of entries that were audited. Thread-safe.</summary>
    internal int Entries => Volatile.Read(ref _entries);

    public bool Observes(LogIndex index)
    {
        Interlocked.Increment(ref _entries);
        return true;
    }

    public void Missed(LogIndex index, string reason) =>
        _miss ??= $"every logged write re-executes to the same result: entry {index.Value} didn't, because {reason}";

    public bool BeginEntry(LogIndex index, IReadOnlyList<SchemaObject> schema) => false;

    public void Compiled(AuthorizerAction action, ReadOnlySpan<byte> table, ReadOnlySpan<byte> column) { }

    public void RowChanged(AuthorizerAction action, ReadOnlySpan<byte> table, long rowId) { }

    public void SchemaChanged(IReadOnlyList<SchemaObject> schema) { }

    public void Loaded() { }

    public void Vacuumed() { }
}
