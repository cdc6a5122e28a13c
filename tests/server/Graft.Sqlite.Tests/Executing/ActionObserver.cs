using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>Runs an action at every point at which the writer reports to an observer.</summary>
internal sealed class ActionObserver : IWriterObserver
{
    /// <summary>Runs at every point, including those inside SQLite's callbacks.</summary>
    internal Action? AtAnyPoint { get; set; }

    /// <summary>Also runs for each changed row.</summary>
    internal Action? AtRow { get; set; }

    /// <summary>The table of each insert that was compiled.</summary>
    internal List<string> CompiledInserts { get; } = [];

    /// <summary>Whether each node executes the entries that it applies again, as an undo does.</summary>
    internal bool Reexecutes { get; set; }

    /// <summary>Why such executions didn't reproduce their entries.</summary>
    internal List<string> Misses { get; } = [];

    public bool Observes(LogIndex index) => Reexecutes;

    public void Missed(LogIndex index, string reason) => Misses.Add(reason);

    public bool BeginEntry(LogIndex index, IReadOnlyList<SchemaObject> schema)
    {
        AtAnyPoint?.Invoke();
        return false;
    }

    public void Compiled(AuthorizerAction action, ReadOnlySpan<byte> table, ReadOnlySpan<byte> column)
    {
        AtAnyPoint?.Invoke();
        if (action == AuthorizerAction.Insert)
        {
            CompiledInserts.Add(NameText.Of(table));
        }
    }

    public void RowChanged(AuthorizerAction action, ReadOnlySpan<byte> table, long rowId)
    {
        AtAnyPoint?.Invoke();
        AtRow?.Invoke();
    }

    public void SchemaChanged(IReadOnlyList<SchemaObject> schema) => AtAnyPoint?.Invoke();

    public void Loaded() => AtAnyPoint?.Invoke();

    public void Vacuumed() => AtAnyPoint?.Invoke();
}
