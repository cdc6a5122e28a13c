using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// The database operations that the server needs. Backed by <see cref="SqliteDatabase"/>, or in tests by a fake that
/// fails on demand.
/// </summary>
internal interface ISqlDatabase
{
    /// <summary>This node's SQLite state machine, or null if the node runs another kind of state machine.</summary>
    SqliteStateMachine? Machine => null;

    /// <summary>
    /// Whether <c>PRAGMA foreign_keys</c> takes effect within a request. The pragma is rejected until all members are
    /// upgraded.
    /// </summary>
    bool SwitchesForeignKeys => Machine is { SqlRulesVersion: >= 2 };

    /// <summary>
    /// The size of the largest request that can be replicated. See <see cref="SqliteDatabase.RequestBytesMax"/>.
    /// </summary>
    int RequestBytesMax => int.MaxValue;

    /// <summary>The results that await a commit's outcome. Null if the database has no transactions.</summary>
    UnconfirmedResults? Unconfirmed => null;

    private static NotSupportedException NoReplicationMode =>
        new("Only a cluster whose state machine is SQLite has a replication mode.");

    /// <summary>
    /// Selects one of the databases of a <c>graft run</c> application. Other servers have one database, and reject a
    /// request with a name before it reaches a handler.
    /// </summary>
    ISqlDatabase Named(string? database) => this;

    /// <summary>Returns the group whose log indexes reads report, or null if that is the default group.</summary>
    ValueTask<GraftGroup?> FindOtherGroupAsync(TimeSpan timeout, CancellationToken cancellation) => default;

    /// <summary>Throws if the database rejects all writes, because a <c>graft run</c> application owns it.</summary>
    ValueTask EnsureWritableAsync(TimeSpan timeout, CancellationToken cancellation) => default;

    /// <summary>Replicates a request. Throws the same exceptions as <see cref="GraftGroup.WriteAsync"/>.</summary>
    ValueTask<SqlWritten> ExecuteAsync(SqlRequest request, WriteOptions options, CancellationToken cancellation);

    /// <summary>
    /// Replicates a request, and retries if the response is lost. See <see cref="SqliteDatabase.ExecuteOnceAsync"/>.
    /// </summary>
    ValueTask<SqlWritten> ExecuteOnceAsync(SqlRequest request, CancellationToken cancellation) =>
        ExecuteAsync(request, default, cancellation);

    /// <summary>Like <see cref="ExecuteOnceAsync"/>, but with a number from a client's session.</summary>
    /// <param name="request">The statements.</param>
    /// <param name="number">Returns the number. Called only if the database accepts writes.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    ValueTask<SqlWritten> ExecuteNumberedAsync(
        SqlRequest request,
        Func<WriteOptions> number,
        CancellationToken cancellation
    ) => ExecuteAsync(request, number(), cancellation);

    /// <summary>Begins an interactive transaction. See <see cref="SqliteDatabase.BeginAsync"/>.</summary>
    ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation) =>
        throw new NotSupportedException("This database doesn't support interactive transactions.");

    /// <summary>
    /// Finds a transaction that was begun on this node. See <see cref="SqliteDatabase.FindTransaction"/>.
    /// </summary>
    SqlTransaction? FindTransaction(ulong id, string asker, string? user) => null;

    /// <summary>Runs a query on this node. See <see cref="SqliteDatabase.QueryWithinAsync"/>.</summary>
    ValueTask<SqlRead> QueryAsync(
        SqlQuery query,
        Func<int> answerBytesMax,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    );

    /// <summary>Describes a statement without running it. See <see cref="SqliteDatabase.DescribeAsync"/>.</summary>
    ValueTask<SqlDescription> DescribeAsync(
        SqlStatement statement,
        string? user,
        (string User, string Address) asker,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => throw new NotSupportedException("This database doesn't support describing statements.");

    /// <summary>Returns the current accounts, including every change acknowledged before the call.</summary>
    ValueTask<AccountList> AccountsAsync(TimeSpan timeout, CancellationToken cancellation);

    /// <summary>
    /// Runs a query on this node and streams the result in chunks. See <see cref="SqliteDatabase.StreamAsync"/>.
    /// </summary>
    ValueTask<SqlStream> StreamAsync(
        SqlQuery query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    );

    /// <summary>Replaces the database. See <see cref="SqliteDatabase.LoadAsync"/>.</summary>
    ValueTask<SqlWritten> LoadAsync(
        CommandSender? sender,
        Stream source,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    );

    /// <summary>Executes a long SQL script. See <see cref="SqliteDatabase.RunAsync"/>.</summary>
    ValueTask<SqlWritten> RunAsync(
        CommandSender? sender,
        Stream sql,
        long stepBudget,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    );

    /// <summary>Previews a switch to effects replication. See <see cref="SqliteDatabase.PlanSwitchAsync"/>.</summary>
    ValueTask<SwitchPlan> PlanSwitchAsync(CancellationToken cancellation) => throw NoReplicationMode;

    /// <summary>Switches to effects replication. See <see cref="SqliteDatabase.TrySwitchToEffectsAsync"/>.</summary>
    ValueTask<SwitchPlan> TrySwitchToEffectsAsync(CommandSender? sender, CancellationToken cancellation) =>
        throw NoReplicationMode;

    /// <summary>Subscribes to row changes. See <see cref="SqliteDatabase.Subscribe"/>.</summary>
    ChangeSubscription Subscribe(ChangeStreamOptions options) =>
        throw new NotSupportedException("This database has no row changes.");

    /// <summary>Writes a copy of this node's database. See <see cref="SqliteStateMachine.BackupAsync"/>.</summary>
    ValueTask BackupAsync(Stream target, bool vacuum, CancellationToken cancellation);

    /// <summary>Dumps this node's database as SQL. See <see cref="SqliteStateMachine.DumpAsync"/>.</summary>
    ValueTask DumpAsync(Stream target, IReadOnlyCollection<string> tables, CancellationToken cancellation);
}
