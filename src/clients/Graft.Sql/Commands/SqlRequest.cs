namespace Graft.Sqlite;

/// <summary>
/// A write request: statements that are replicated as one log entry. The leader executes them with the entry's
/// timestamp and random seed, and replicates the changes. Under statement replication, every node executes them.
/// </summary>
/// <param name="Statements">The statements, in execution order.</param>
public sealed record SqlRequest(IReadOnlyList<SqlStatement> Statements)
{
    /// <summary>The default value of <see cref="StepBudget"/>.</summary>
    public const long DefaultStepBudget = 10_000_000;

    /// <summary>
    /// The upper limit on any request's step budget. A long-running request blocks all other writes to the database.
    /// Under statement replication, it blocks them again whenever the log is replayed.
    /// </summary>
    public const long StepBudgetMax = 100_000_000;

    /// <summary>The default value of <see cref="AnswerBytesMax"/>.</summary>
    public const int DefaultAnswerBytesMax = 256 * 1024;

    /// <summary>
    /// The user whose permissions apply, as of the request's log position, or null for full access. Set this property
    /// for accounts without full access (see <see cref="AccountRights.IsFull"/>), whose statements are then checked one
    /// by one.
    /// </summary>
    public string? User { get; init; }

    /// <summary>The client that a server accepted the request from; null if no authorization is needed.</summary>
    internal CommandSender? Sender { get; init; }

    /// <summary>
    /// The state of the client's connection, or null. In a transaction, the first call carries the whole state, and
    /// later calls can change only its pragmas and its future.
    /// </summary>
    internal ConnectionState? Connection { get; init; }

    /// <summary>
    /// Whether the first error rolls back all statements and ends the request. Otherwise an error ends only its SQL
    /// text, or rolls back the open transaction and ends the request (<see cref="SqlAnswer.RolledBackFrom"/>). After
    /// an error, <c>DROP TABLE</c> and <c>DROP COLUMN</c> fail and end the request. Always true if any statement has a
    /// <see cref="SqlStatement.ExpectedRowCount"/>.
    /// </summary>
    public bool AllOrNothing
    {
        get => field || ExpectsRowCounts;
        init;
    }

    /// <summary>
    /// Whether a SQL text with more positional values than parameters fails without running, which is the default.
    /// Otherwise the surplus values are ignored, as in rqlite.
    /// </summary>
    public bool BindStrictly { get; init; } = true;

    /// <summary>
    /// The total number of SQLite virtual machine steps that the statements may use. Must be at least 1,000, is rounded
    /// up to a multiple of 1,000, and is capped at <see cref="StepBudgetMax"/>. A step with values over 4 KiB counts
    /// several times, and long SQL texts, deeply nested views and schema changes also cost steps. If the cluster has a
    /// <see cref="ClusterSetting.WriteTimeLimit"/>, that limit replaces the default and the maximum budget.
    /// </summary>
    public long StepBudget { get; init; } = DefaultStepBudget;

    /// <summary>
    /// How long the request may keep other writes waiting, if it needs more than the cluster's
    /// <see cref="ClusterSetting.WriteTimeLimit"/>. At most one hour. Can't be combined with a custom
    /// <see cref="StepBudget"/>. A cluster without a time limit grants <see cref="StepBudgetMax"/> instead.
    /// </summary>
    public TimeSpan TimeLimit { get; init; }

    /// <summary>
    /// The maximum result size, in bytes. A larger result rolls back the request with an error. Must be at least 256,
    /// and is capped at 1 MiB because every node caches results for retries.
    /// </summary>
    public int AnswerBytesMax { get; init; } = DefaultAnswerBytesMax;

    /// <summary>
    /// Whether the request is rolled back after all checks of a commit have passed, and is then refused with
    /// <see cref="ResultCode.DryRun"/>. Nodes that don't support dry runs refuse the request without running it.
    /// </summary>
    internal bool IsDryRun { get; init; }

    /// <summary>Whether any statement has a <see cref="SqlStatement.ExpectedRowCount"/>.</summary>
    internal bool ExpectsRowCounts
    {
        get
        {
            for (int item = 0; item < Statements.Count; item++)
            {
                if (Statements[item].ExpectedRowCount is not null)
                {
                    return true;
                }
            }

            return false;
        }
    }
}
