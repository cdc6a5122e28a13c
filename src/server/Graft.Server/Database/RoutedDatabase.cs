using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The database that the HTTP, Hrana and gRPC APIs use under <c>graft run</c>.</summary>
/// <param name="own">The node's own database.</param>
/// <param name="router">Chooses between that database and the application's.</param>
/// <param name="name">The application's database that the request names, or null for the default.</param>
internal sealed class RoutedDatabase(ISqlDatabase own, ApplicationRouter router, string? name = null) : ISqlDatabase
{
    public SqliteStateMachine? Machine => own.Machine;

    public int RequestBytesMax => own.RequestBytesMax;

    public UnconfirmedResults? Unconfirmed => own.Unconfirmed;

    public ISqlDatabase Named(string? database) => database is null ? this : new RoutedDatabase(own, router, database);

    public ValueTask<GraftGroup?> FindOtherGroupAsync(TimeSpan timeout, CancellationToken cancellation) =>
        router.FindGroupAsync(name, ReadConsistency.Local, timeout, cancellation);

    public async ValueTask EnsureWritableAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (name is not null || !await router.AcceptsWritesAsync(timeout, cancellation))
        {
            throw new RequestRefusedException(ApplicationRouter.WritesRefused) { IsReadOnly = true };
        }
    }

    public async ValueTask<SqlWritten> ExecuteAsync(
        SqlRequest request,
        WriteOptions options,
        CancellationToken cancellation
    )
    {
        await EnsureWritableAsync(options.Timeout, cancellation);
        return await own.ExecuteAsync(request, options, cancellation);
    }

    public async ValueTask<SqlWritten> ExecuteOnceAsync(SqlRequest request, CancellationToken cancellation)
    {
        await EnsureWritableAsync(default, cancellation);
        return await own.ExecuteOnceAsync(request, cancellation);
    }

    public async ValueTask<SqlWritten> ExecuteNumberedAsync(
        SqlRequest request,
        Func<WriteOptions> number,
        CancellationToken cancellation
    )
    {
        await EnsureWritableAsync(default, cancellation);
        return await own.ExecuteNumberedAsync(request, number, cancellation);
    }

    public async ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation)
    {
        await EnsureWritableAsync(default, cancellation);
        return await own.BeginAsync(options, cancellation);
    }

    public SqlTransaction? FindTransaction(ulong id, string asker, string? user) =>
        name is null ? own.FindTransaction(id, asker, user) : null;

    public async ValueTask<SqlRead> QueryAsync(
        SqlQuery query,
        Func<int> answerBytesMax,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        ReaderQuery encoded = SqlQueryCodec.ForReader(query);
        if (
            await router.RouteAsync(name, query.User, encoded.Items, consistency, timeout, cancellation)
            is not var (queries, context, _)
        )
        {
            return await own.QueryAsync(query, answerBytesMax, consistency, timeout, cancellation);
        }

        try
        {
            encoded = encoded with { Head = encoded.Head with { AnswerBytesMax = answerBytesMax() } };
            ReadOnlyMemory<byte> answer = await queries.RunAsync(encoded, context, cancellation);
            return new SqlRead(SqlAnswerCodec.Decode(answer), context.Applied);
        }
        catch (SqliteException exception)
        {
            throw new QueryFailedException(exception);
        }
    }

    public async ValueTask<SqlDescription> DescribeAsync(
        SqlStatement statement,
        string? user,
        (string User, string Address) asker,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        byte[] sql = Encoding.UTF8.GetBytes(statement.Sql);
        if (
            await router.RouteAsync(name, user, sql, ReadConsistency.Linearizable, timeout, cancellation)
            is not { } route
        )
        {
            return await own.DescribeAsync(statement, user, asker, timeout, cancellation);
        }

        try
        {
            var principal = new QueryPrincipal(asker.User, asker.Address);
            return await route.Queries.DescribeAsync(sql, principal, user, cancellation);
        }
        catch (SqliteException exception)
        {
            throw new QueryFailedException(exception);
        }
    }

    public async ValueTask<SqlStream> StreamAsync(
        SqlQuery query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    ) =>
        await router.RouteAsync(
            name,
            query.User,
            SqlQueryCodec.ForReader(query).Items,
            consistency,
            timeout,
            cancellation
        )
            is var (queries, context, _)
            ? await queries.OpenStreamAsync(query, context, cancellation)
            : await own.StreamAsync(query, consistency, timeout, cancellation);

    public ValueTask<AccountList> AccountsAsync(TimeSpan timeout, CancellationToken cancellation) =>
        own.AccountsAsync(timeout, cancellation);

    public async ValueTask<SqlWritten> LoadAsync(
        CommandSender? sender,
        Stream source,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    )
    {
        await EnsureWritableAsync(default, cancellation);
        return await own.LoadAsync(sender, source, lifetime, options, progress, cancellation);
    }

    public async ValueTask<SqlWritten> RunAsync(
        CommandSender? sender,
        Stream sql,
        long stepBudget,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    )
    {
        await EnsureWritableAsync(options.Timeout, cancellation);
        return await own.RunAsync(sender, sql, stepBudget, lifetime, options, progress, cancellation);
    }

    public ValueTask<SwitchPlan> PlanSwitchAsync(CancellationToken cancellation) => own.PlanSwitchAsync(cancellation);

    public ValueTask<SwitchPlan> TrySwitchToEffectsAsync(CommandSender? sender, CancellationToken cancellation) =>
        own.TrySwitchToEffectsAsync(sender, cancellation);

    public ChangeSubscription Subscribe(ChangeStreamOptions options) => own.Subscribe(options);

    public ValueTask BackupAsync(Stream target, bool vacuum, CancellationToken cancellation) =>
        own.BackupAsync(target, vacuum, cancellation);

    public ValueTask DumpAsync(Stream target, IReadOnlyCollection<string> tables, CancellationToken cancellation) =>
        own.DumpAsync(target, tables, cancellation);
}
