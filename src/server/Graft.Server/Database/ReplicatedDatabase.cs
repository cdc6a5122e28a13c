using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The production implementation, backed by the replicated SQLite database.</summary>
internal sealed class ReplicatedDatabase(SqliteDatabase database, UnconfirmedResults unconfirmed) : ISqlDatabase
{
    private readonly RowIdConflictGuard _inserts = new(database, unconfirmed);

    internal ReplicatedDatabase(SqliteDatabase database)
        : this(database, new UnconfirmedResults()) { }

    public UnconfirmedResults? Unconfirmed { get; } = unconfirmed;

    public SqliteStateMachine? Machine => database.Machine;

    public int RequestBytesMax => database.RequestBytesMax;

    public ValueTask<SqlWritten> ExecuteAsync(SqlRequest request, WriteOptions options, CancellationToken cancellation)
    {
        if (_inserts.ShouldHandle(request, options))
        {
            return ExecuteGuardedAsync(request, options, cancellation);
        }

        ValueTask<SqlWritten> begun;
        using (InlineWork.GatherIfServing())
        {
            begun = database.ExecuteAsync(request, options, cancellation);
        }

        return begun;
    }

    public ValueTask<SqlWritten> ExecuteOnceAsync(SqlRequest request, CancellationToken cancellation) =>
        _inserts.ShouldHandle(request, default)
            ? ExecuteOnceGuardedAsync(request, cancellation)
            : database.ExecuteOnceAsync(request, default, cancellation);

    public ValueTask<SqlWritten> ExecuteNumberedAsync(
        SqlRequest request,
        Func<WriteOptions> number,
        CancellationToken cancellation
    )
    {
        ValueTask<SqlWritten> begun;
        using (InlineWork.GatherIfServing())
        {
            begun = database.ExecuteNumberedAsync(request, number(), cancellation);
        }

        return begun;
    }

    public ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation)
    {
        ValueTask<SqlTransaction> begun;
        using (InlineWork.GatherIfServing())
        {
            begun = database.BeginAsync(options, default, cancellation);
        }

        return begun;
    }

    public SqlTransaction? FindTransaction(ulong id, string asker, string? user) =>
        database.FindTransaction(id, asker, user);

    public ValueTask<SqlRead> QueryAsync(
        SqlQuery query,
        Func<int> answerBytesMax,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        ValueTask<SqlRead> begun;
        using (InlineWork.GatherIfServing())
        {
            begun = database.QueryWithinAsync(query, answerBytesMax, consistency, timeout, cancellation);
        }

        return begun;
    }

    public ValueTask<SqlDescription> DescribeAsync(
        SqlStatement statement,
        string? user,
        (string User, string Address) asker,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => database.DescribeAsync(statement, user, asker, timeout, cancellation);

    public async ValueTask<AccountList> AccountsAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        await database.Group.WaitAsync(ReadConsistency.Linearizable, timeout, cancellation);
        return database.Machine.Accounts;
    }

    public ValueTask<SqlStream> StreamAsync(
        SqlQuery query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => database.StreamAsync(query, consistency, timeout, cancellation);

    public ValueTask<SqlWritten> LoadAsync(
        CommandSender? sender,
        Stream source,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    ) => database.LoadForAsync(sender, source, lifetime, options, progress, cancellation);

    public ValueTask<SqlWritten> RunAsync(
        CommandSender? sender,
        Stream sql,
        long stepBudget,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    ) => database.RunForAsync(sender, sql, stepBudget, lifetime, options, progress, cancellation);

    public ValueTask<SwitchPlan> PlanSwitchAsync(CancellationToken cancellation) =>
        database.PlanSwitchAsync(cancellation);

    public ValueTask<SwitchPlan> TrySwitchToEffectsAsync(CommandSender? sender, CancellationToken cancellation) =>
        database.TrySwitchToEffectsAsync(sender, cancellation);

    public ChangeSubscription Subscribe(ChangeStreamOptions options) => database.Subscribe(options);

    public ValueTask BackupAsync(Stream target, bool vacuum, CancellationToken cancellation) =>
        database.Machine.BackupAsync(target, vacuum, cancellation);

    public ValueTask DumpAsync(Stream target, IReadOnlyCollection<string> tables, CancellationToken cancellation) =>
        database.Machine.DumpAsync(target, tables, cancellation);

    // These two are separate methods so that other writes don't allocate a closure.
    private ValueTask<SqlWritten> ExecuteOnceGuardedAsync(SqlRequest request, CancellationToken cancellation) =>
        _inserts.ExecuteAsync(
            request,
            default,
            left => database.ExecuteOnceAsync(request, left, cancellation),
            cancellation
        );

    private ValueTask<SqlWritten> ExecuteGuardedAsync(
        SqlRequest request,
        WriteOptions options,
        CancellationToken cancellation
    ) =>
        _inserts.ExecuteAsync(
            request,
            options.Timeout,
            left => database.ExecuteAsync(request, options with { Timeout = left }, cancellation),
            cancellation
        );
}
