namespace Graft.Sqlite;

/// <summary>The options of an interactive transaction.</summary>
public sealed record SqlTransactionOptions
{
    /// <summary>The upper limit on any transaction's lifetime, regardless of <see cref="LifeMax"/>.</summary>
    /// <remarks>Up to five minutes of waiting for the write lock don't count.</remarks>
    public static readonly TimeSpan LifeCeiling = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The user whose permissions apply, or null for full access. The permissions are checked again at commit.
    /// </summary>
    public string? User { get; init; }

    /// <summary>The client to authorize at the commit's log position; null if no authorization is needed.</summary>
    internal CommandSender? Sender { get; init; }

    /// <summary>
    /// The user and address that the transaction counts against. One user at one address may use at most half of a
    /// node's limit on open transactions. Grants no permissions. Null for the process's own transactions.
    /// </summary>
    public (string User, string Address)? Asker { get; init; }

    /// <summary>
    /// Whether the transaction is read-only. If so, a statement that writes aborts the transaction with an error.
    /// </summary>
    public bool IsReadOnly { get; init; }

    /// <summary>
    /// Whether to disable foreign key enforcement within the transaction, like <c>PRAGMA foreign_keys=OFF</c>. Any
    /// violations that the transaction causes still prevent the commit.
    /// </summary>
    public bool ForeignKeysOff { get; init; }

    /// <summary>
    /// The total step budget of all the transaction's statements, as in <see cref="SqlRequest.StepBudget"/>. The
    /// statements are executed again at commit.
    /// </summary>
    public long StepBudget { get; init; } = SqlRequest.DefaultStepBudget;

    /// <summary>More time for the statements and their commit, as in <see cref="SqlRequest.TimeLimit"/>.</summary>
    public TimeSpan TimeLimit { get; init; }

    /// <summary>
    /// The idle timeout. The transaction is rolled back if no statement arrives for this long.
    /// </summary>
    public TimeSpan IdleMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The transaction's maximum lifetime, capped at <see cref="LifeCeiling"/>.</summary>
    public TimeSpan LifeMax { get; init; } = LifeCeiling;

    /// <summary>
    /// Whether the transaction begins with its first request, like <c>BEGIN</c> in SQLite, and sees everything
    /// committed before that. For a remote client this saves a call, and an unused transaction needs no calls at all.
    /// The option has no effect on a transaction that is begun in a node's own process.
    /// </summary>
    public bool IsDeferred { get; init; }

    /// <summary>
    /// Whether the transaction waits for the cluster's write lock when it begins, like <c>BEGIN IMMEDIATE</c> in
    /// SQLite, instead of at its first write. Other writes then can't change what the transaction has read.
    /// </summary>
    /// <remarks>
    /// If the wait times out, the transaction fails to begin with <c>SQLITE_BUSY</c>. A transaction that is idle for
    /// the cluster's <c>write-lock</c> setting while others wait loses the lock, and can then have a conflict. The
    /// option is ignored if that setting is zero, and for read-only transactions and accounts.
    /// </remarks>
    public bool TakesWriteLock { get; init; }

    /// <summary>
    /// Whether the transaction never takes the write lock, like <c>BEGIN CONCURRENT</c>. It then blocks no other
    /// writer, but its commit can have a conflict, and its generated rowids and times don't follow the commit order.
    /// Can't be combined with <see cref="TakesWriteLock"/>.
    /// </summary>
    public bool IsOptimistic { get; init; }

    /// <summary>
    /// Whether the transaction begins with <see cref="ReadConsistency.Lease"/>, which saves a round trip to a quorum.
    /// </summary>
    /// <remarks>
    /// If the nodes' clocks don't run at about the same rate, the transaction may read stale data. A transaction that
    /// writes stays strictly serializable, because its commit checks every read again.
    /// </remarks>
    public bool UsesLease { get; init; }

    /// <summary>The consistency of the transaction's snapshot.</summary>
    internal ReadConsistency Consistency => UsesLease ? ReadConsistency.Lease : ReadConsistency.Linearizable;

    /// <summary>Whether the transaction asks for the write lock, at the latest at its first write.</summary>
    internal bool UsesWriteLock => !IsOptimistic && !IsReadOnly;

    /// <summary>Runs each wait for the write lock that happens during a statement; null to run it directly.</summary>
    internal Func<Func<CancellationToken, Task>, CancellationToken, Task>? RunLockWait { get; init; }

    /// <summary>Returns a client's sequence number for the commit. Called only if the commit needs a write.</summary>
    internal Func<WriteOptions>? NumberCommit { get; init; }

    /// <summary>Canceled when the client's connection closes, after which the write lock is released.</summary>
    internal CancellationToken Disconnected { get; init; }

    /// <summary>
    /// Whether the transaction stands in for one request. Its time then follows the commit order even without the lock,
    /// and it avoids reserved rowids even with the lock.
    /// </summary>
    internal bool IsSingleRequest { get; init; }

    /// <summary>The longest wait for the write lock. Zero means <see cref="LifeMax"/>.</summary>
    internal TimeSpan LockTimeout { get; init; }

    /// <summary>
    /// Whether <see cref="LockTimeout"/> also limits the wait for a free lock, because the client's call ends then.
    /// </summary>
    internal bool IsLockTimeoutDeadline { get; init; }

    /// <summary>
    /// Whether a remote client submits the commit with its own credentials, so that the command doesn't name the
    /// account.
    /// </summary>
    internal bool IsCommittedElsewhere { get; init; }

    /// <summary>
    /// Whether only Graft's own short code awaits the transaction, so that it may resume on the thread that has
    /// received a quorum's response or granted the write lock.
    /// </summary>
    internal bool IsServed
    {
        get => field || IsCommittedElsewhere;
        init;
    }

    /// <summary>Returns a caller's options, or the defaults for null.</summary>
    /// <exception cref="ArgumentException">The options contradict each other.</exception>
    internal static SqlTransactionOptions Validate(SqlTransactionOptions? options) =>
        options is { IsOptimistic: true, TakesWriteLock: true }
            ? throw new ArgumentException(
                $"An optimistic transaction can't take the write lock. Set either {nameof(IsOptimistic)} or "
                    + $"{nameof(TakesWriteLock)}.",
                nameof(options)
            )
            : options ?? new SqlTransactionOptions();
}
