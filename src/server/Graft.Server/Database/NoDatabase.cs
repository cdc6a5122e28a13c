using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Stands in for the database when the state machine isn't SQLite. Rejects database calls with HTTP status 501.
/// </summary>
internal sealed class NoDatabase : ISqlDatabase
{
    private static RequestRefusedException Refusal =>
        new(
            StatusCodes.Status501NotImplemented,
            "database requests aren't supported: this cluster's state machine is not a SQL database"
        );

    public ValueTask<SqlWritten> ExecuteAsync(
        SqlRequest request,
        WriteOptions options,
        CancellationToken cancellation
    ) => throw Refusal;

    public ValueTask<SqlRead> QueryAsync(
        SqlQuery query,
        Func<int> answerBytesMax,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => throw Refusal;

    public ValueTask<AccountList> AccountsAsync(TimeSpan timeout, CancellationToken cancellation) => throw Refusal;

    public ValueTask<SqlStream> StreamAsync(
        SqlQuery query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => throw Refusal;

    public ValueTask<SqlWritten> LoadAsync(
        CommandSender? sender,
        Stream source,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    ) => throw Refusal;

    public ValueTask<SqlWritten> RunAsync(
        CommandSender? sender,
        Stream sql,
        long stepBudget,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    ) => throw Refusal;

    public ValueTask BackupAsync(Stream target, bool vacuum, CancellationToken cancellation) => throw Refusal;

    public ValueTask DumpAsync(Stream target, IReadOnlyCollection<string> tables, CancellationToken cancellation) =>
        throw Refusal;
}
