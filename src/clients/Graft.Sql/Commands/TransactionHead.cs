namespace Graft.Sqlite;

/// <summary>The settings shared by all calls of an interactive transaction.</summary>
/// <param name="Time">
/// When the transaction began. The statements see this time, unless their call has a <see cref="CallTime"/>.
/// </param>
/// <param name="Seed">The random seed of the statements.</param>
/// <param name="StepBudget">The total budget of all calls. The calls' own budgets are ignored.</param>
/// <param name="ForeignKeysOff">
/// Whether the client turned off foreign key enforcement for the transaction. Any violations that the transaction
/// causes still prevent the commit.
/// </param>
internal readonly record struct TransactionHead(DateTimeOffset Time, ulong Seed, long StepBudget, bool ForeignKeysOff)
{
    /// <inheritdoc cref="SqlRequest.TimeLimit"/>
    internal TimeSpan TimeLimit { get; init; }

    /// <summary>The seed of the transaction's UUIDs; null in a commit that has none.</summary>
    internal UuidSeed? Uuids { get; init; }

    /// <summary>The user whose permissions apply at commit, or null for full access.</summary>
    internal string? User { get; init; }

    /// <summary>
    /// Whether the calls took few steps on the originating node, so that the leader schedules the commit as an ordinary
    /// write. The budget stays as it is, because a replay on newer data may need more steps.
    /// </summary>
    /// <remarks>Not a step count: clients see the command, and steps are hidden from restricted users.</remarks>
    internal bool IsCheap { get; init; }

    /// <summary>
    /// Allocates rowids that don't collide with those of other open transactions on this node. If null, SQLite chooses
    /// them.
    /// </summary>
    internal IRowIds? Ids { get; init; }

    /// <summary>
    /// The <c>WriterSession.SchemaNumber</c> of the main database's session when the private copy was created. A
    /// session that is reused for another transaction compares this number to detect schema changes.
    /// </summary>
    internal long SchemaNumber { get; init; }
}
