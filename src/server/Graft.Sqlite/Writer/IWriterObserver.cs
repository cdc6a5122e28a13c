using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Observes the writer connection during a replay of the log. A node has no observer.</summary>
/// <remarks>
/// Changes are reported even if they are rolled back, and again if their batch is rebuilt. Calls never overlap, and
/// must not use the connection.
/// </remarks>
internal interface IWriterObserver
{
    /// <summary>Whether an entry matters. Under effects replication, only such entries run.</summary>
    bool Observes(LogIndex index);

    /// <summary>Called if the reports about an entry are missing, or may not be what happened on the leader.</summary>
    /// <param name="index">The entry.</param>
    /// <param name="reason">A clause that says why.</param>
    void Missed(LogIndex index, string reason);

    /// <summary>Like <see cref="Missed"/>, for an entry that was executed without some enabled extensions.</summary>
    void MissedWithout(LogIndex index, string reason, IReadOnlyList<string> extensions) => Missed(index, reason);

    /// <summary>Called before an entry runs.</summary>
    /// <returns>Whether all statements must be compiled again, so that <see cref="Compiled"/> reports them.</returns>
    bool BeginEntry(LogIndex index, IReadOnlyList<SchemaObject> schema);

    /// <summary>
    /// Receives the arguments of the authorizer, which also reports triggers and foreign key actions.
    /// </summary>
    void Compiled(AuthorizerAction action, ReadOnlySpan<byte> table, ReadOnlySpan<byte> column);

    /// <summary>Receives the arguments of the update hook.</summary>
    void RowChanged(AuthorizerAction action, ReadOnlySpan<byte> table, long rowId);

    /// <summary>Receives the schema after each statement or rollback that may have changed it.</summary>
    void SchemaChanged(IReadOnlyList<SchemaObject> schema);

    /// <summary>Called when the current entry replaces the database with an uploaded one.</summary>
    void Loaded();

    /// <summary>Called when the current entry has run <c>VACUUM</c>.</summary>
    void Vacuumed();
}
