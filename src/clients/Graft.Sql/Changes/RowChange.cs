namespace Graft.Sqlite;

/// <summary>
/// One item of the stream of row changes. The stream lists the changes of each transaction in the order of execution,
/// followed by a <see cref="RowChangeKind.Commit"/>.
/// </summary>
public sealed class RowChange
{
    /// <summary>Gets the kind of the item.</summary>
    public RowChangeKind Kind { get; init; }

    /// <summary>
    /// Gets the transaction's position in the stream. Positions increase, are less than 2⁵³ and are the same on every
    /// node, but are not log indexes. To resume, pass the position of the last processed commit as
    /// <see cref="ChangeStreamOptions.From"/>.
    /// </summary>
    public long Position { get; init; }

    /// <summary>Gets the time at which the leader accepted the transaction.</summary>
    public DateTimeOffset Time { get; init; }

    /// <summary>Gets the table; null for a commit, and for a reset of all tables.</summary>
    public string? Table { get; init; }

    /// <summary>Gets the names of the row's columns. Virtual generated columns are omitted.</summary>
    public IReadOnlyList<string> Columns { get; init; } = [];

    /// <summary>Gets the values before an update or delete; otherwise null.</summary>
    public IReadOnlyList<SqlValue>? Before { get; init; }

    /// <summary>Gets the values after an insert or update, or those of a copied row; otherwise null.</summary>
    public IReadOnlyList<SqlValue>? After { get; init; }

    /// <summary>Gets the rowid of <see cref="Before"/>; null in a <c>WITHOUT ROWID</c> table.</summary>
    public long? OldRowId { get; init; }

    /// <summary>Gets the rowid of <see cref="After"/>; null in a <c>WITHOUT ROWID</c> table.</summary>
    public long? NewRowId { get; init; }

    /// <summary>
    /// Gets the statement that repeats a schema change; otherwise null. For a user who may not read
    /// <c>sqlite_master</c>, the statement defines only a table's columns and primary key, or is empty.
    /// </summary>
    public string? Sql { get; init; }

    /// <summary>
    /// Gets whether <see cref="Sql"/> must run under <c>PRAGMA legacy_alter_table=ON</c>, with foreign keys off, to
    /// have the same effect as in the cluster.
    /// </summary>
    public bool LegacyAlterTable
    {
        get => AlterMode != AlterMode.Default;
        init => AlterMode = value ? AlterMode.Legacy : AlterMode.Default;
    }

    internal AlterMode AlterMode { get; init; }

    /// <summary>
    /// Gets the type of the object in a schema change: <c>table</c>, <c>index</c>, <c>view</c> or <c>trigger</c>. A
    /// copy must not run triggers, because the stream already includes their changes.
    /// </summary>
    public string? ObjectType { get; init; }

    /// <summary>Gets the number of items that were delivered for a commit, excluding the commit.</summary>
    public long Count { get; init; }
}
