using Graft.Data;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Uses the ADO.NET provider.</summary>
internal sealed class AdoNetClient(ProtocolClient.Target target) : ProtocolClient
{
    private readonly GraftConnection _connection = new(
        new GraftConnectionStringBuilder
        {
            Host = target.Address,
            Database = target.Database,
            Token = target.Token ?? "",
            Pooling = false,
            DefaultTimeout = 240,
            ConnectTimeout = 240,
        }.ConnectionString
    );

    public override ValueTask DisposeAsync() => _connection.DisposeAsync();

    internal override async Task ExecuteAsync(string sql)
    {
        if (_connection.State != System.Data.ConnectionState.Open)
        {
            await _connection.OpenAsync(Cancellation);
        }

        await using GraftCommand command = _connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteNonQueryAsync(Cancellation);
    }

    internal override Task ExecuteBatchAsync(IReadOnlyList<string> statements) =>
        ExecuteAsync(string.Join(";\n", statements));
}

/// <summary>Pipes a script into <c>graft sql</c>, or passes a batch to <c>graft command</c>.</summary>
internal sealed class ShellClient(ProtocolClient.Target target) : ProtocolClient
{
    private readonly List<string> _script = [];
    private string _verb = "sql";

    public override ValueTask DisposeAsync() => default;

    internal override Task ExecuteAsync(string sql)
    {
        _script.Add($"{sql};\n");
        return Task.CompletedTask;
    }

    internal override Task ExecuteBatchAsync(IReadOnlyList<string> statements)
    {
        _verb = "command";
        return ExecuteAsync(string.Join(";\n", statements));
    }

    internal override Task FlushAsync()
    {
        var terminal = new TestTerminal { Input = string.Concat(_script) };
        terminal.Variables["GRAFT_TOKEN"] = target.Token ?? "";
        string[] verb = _verb == "sql" ? [_verb] : [_verb, "-"];
        return terminal.ExpectAsync(0, [.. verb, "--database", target.Database, "-c", target.Address]);
    }
}

/// <summary>Calls <see cref="SqliteDatabase"/> in the node's process.</summary>
internal sealed class EmbeddedClient(SqliteDatabase database) : ProtocolClient
{
    private SqlTransaction? _transaction;

    public override ValueTask DisposeAsync() => _transaction?.DisposeAsync() ?? default;

    internal override async Task ExecuteAsync(string sql)
    {
        switch (sql)
        {
            case "BEGIN" or "BEGIN IMMEDIATE" or "BEGIN CONCURRENT":
                var options = new SqlTransactionOptions
                {
                    TakesWriteLock = sql == "BEGIN IMMEDIATE",
                    IsOptimistic = sql == "BEGIN CONCURRENT",
                };
                _transaction = await database.BeginAsync(options, default, Cancellation);
                break;
            case "COMMIT":
                await _transaction!.CommitAsync(default, Cancellation);
                break;
            case "ROLLBACK":
                await _transaction!.RollbackAsync();
                break;
            default:
                await ExecuteBatchAsync([sql]);
                break;
        }
    }

    internal override async Task ExecuteBatchAsync(IReadOnlyList<string> statements)
    {
        var request = new SqlRequest([.. statements.Select(static sql => new SqlStatement(sql))]);
        SqlAnswer answer = _transaction is null
            ? (await database.ExecuteAsync(request with { AllOrNothing = true }, default, Cancellation)).Answer
            : await _transaction.ExecuteAsync(request, Cancellation);
        Assert.True(answer.FirstFailure is null, answer.FirstFailure?.Message);
    }
}
