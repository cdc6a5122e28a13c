namespace Graft.Sqlite;

/// <summary>
/// Read-only statements that run on one node without going through the log, all on the same database snapshot.
/// </summary>
/// <param name="Statements">The statements, in execution order.</param>
public sealed record SqlQuery(IReadOnlyList<SqlStatement> Statements)
{
    /// <summary>
    /// The upper limit on any query's run time, regardless of <see cref="TimeMax"/>. A running query occupies a read
    /// connection and pins the WAL frames that it reads.
    /// </summary>
    public static readonly TimeSpan TimeCeiling = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The upper limit on the size of a query's result, in bytes, regardless of <see cref="AnswerBytesMax"/>. Doesn't
    /// apply to a streamed result.
    /// </summary>
    public const int AnswerBytesCeiling = 64 * 1024 * 1024;

    /// <summary>The user whose permissions apply, or null to allow reading everything.</summary>
    public string? User { get; init; }

    /// <summary>
    /// The user and address that the query runs for. A node shares read connections fairly among users and addresses,
    /// so that one user's queries don't block others. Grants no permissions. Null for the process's own queries.
    /// </summary>
    public (string User, string Address)? Asker { get; init; }

    /// <summary>
    /// The time limit, after which SQLite is interrupted. Must be positive. Capped at <see cref="TimeCeiling"/>.
    /// </summary>
    public TimeSpan TimeMax { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The maximum total number of rows in all results. Must be positive.</summary>
    public int RowsMax { get; init; } = 100_000;

    /// <summary>
    /// The maximum result size, in bytes. Must be at least 256. Capped at <see cref="AnswerBytesCeiling"/> unless the
    /// result is streamed.
    /// </summary>
    public int AnswerBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <inheritdoc cref="SqlRequest.BindStrictly"/>
    public bool BindStrictly { get; init; } = true;

    /// <summary>The database of a <c>graft run</c> application to read, or null for the default.</summary>
    internal string? Database { get; init; }

    /// <summary>The state of the client's connection, or null.</summary>
    internal ConnectionState? Connection { get; init; }
}
