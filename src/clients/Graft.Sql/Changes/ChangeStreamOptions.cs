namespace Graft.Sqlite;

/// <summary>Selects the row changes that a subscriber receives.</summary>
public sealed record ChangeStreamOptions
{
    /// <summary>
    /// Gets the position after which the stream starts. Null starts with the next transaction, and 0 with the oldest
    /// retained one.
    /// </summary>
    public long? From { get; init; }

    /// <summary>Gets the tables. If empty, the stream includes every table that the user may read.</summary>
    public IReadOnlyList<string> Tables { get; init; } = [];

    /// <summary>
    /// Gets whether the stream includes a consistent copy of the tables: at the start if <see cref="From"/> is null,
    /// and in place of every reset. A copy consists of a reset, the schema, the rows and a commit.
    /// </summary>
    public bool IncludeRows { get; init; }

    /// <summary>Gets the account whose permissions apply; null to allow reading everything.</summary>
    public string? User { get; init; }

    /// <summary>
    /// Whether a table may have been dropped. Set for a subscriber whose tables were checked earlier.
    /// </summary>
    internal bool AllowsMissingTables { get; init; }
}
