using System.Data;
using System.Data.Common;
using System.Globalization;
using Graft.Bench;
using Npgsql;

namespace Graft.DataBench.Comparison;

/// <summary>One client. It runs the same code for both systems, through System.Data.Common.</summary>
internal sealed class SqlClient(int id, DbConnection connection, Ledger ledger)
{
    private DbTransaction? _transaction;

    internal long Id => id;

    internal Ledger Ledger => ledger;

    internal Random Random { get; } = new(id);

    internal bool IsPostgres => connection is NpgsqlConnection;

    internal IsolationLevel Isolation { get; init; } = IsolationLevel.Unspecified;

    /// <summary>The number of transactions that failed and were retried.</summary>
    internal int Retries { get; private set; }

    internal async Task<int> ExecuteAsync(Statement statement)
    {
        await using DbCommand command = CreateCommand(statement);
        return await command.ExecuteNonQueryAsync();
    }

    /// <summary>Runs a statement that must change exactly one row.</summary>
    internal async Task ChangeAsync(Statement statement) => ExpectOneRow(await ExecuteAsync(statement), statement);

    internal async Task<long> QueryAsync(Statement statement)
    {
        await using DbCommand command = CreateCommand(statement);
        object? value = await command.ExecuteScalarAsync();
        ExpectOneRow(value is null ? 0 : 1, statement);
        return Convert.ToInt64(value, CultureInfo.InvariantCulture);
    }

    /// <summary>Runs statements that return one row in total, as one transaction and in one round trip.</summary>
    internal async Task RunBatchAsync(Statement[] statements)
    {
        await using DbBatch batch = connection.CreateBatch();
        foreach (Statement statement in statements)
        {
            DbBatchCommand command = batch.CreateBatchCommand();
            command.CommandText = statement.Sql;
            statement.Bind(command.Parameters, command.CreateParameter);
            batch.BatchCommands.Add(command);
        }

        await using DbDataReader reader = await batch.ExecuteReaderAsync();
        int rows = 0;
        do
        {
            while (await reader.ReadAsync())
            {
                rows++;
            }
        } while (await reader.NextResultAsync());
        ExpectOneRow(rows, statements[0]);
    }

    /// <summary>Runs a transaction, and repeats it after a conflict.</summary>
    internal async Task InTransactionAsync(Func<Task> work)
    {
        while (true)
        {
            try
            {
                await using DbTransaction transaction = await connection.BeginTransactionAsync(Isolation);
                _transaction = transaction;
                await work();
                await transaction.CommitAsync();
                return;
            }
            catch (DbException failure) when (failure.IsTransient)
            {
                Retries++;
            }
            finally
            {
                _transaction = null;
            }
        }
    }

    /// <summary>Runs a transaction with synchronous calls.</summary>
    internal void RunTransaction(params Statement[] statements)
    {
        using DbTransaction transaction = connection.BeginTransaction(Isolation);
        foreach (Statement statement in statements)
        {
            using DbCommand command = CreateCommand(statement);
            command.Transaction = transaction;
            command.ExecuteScalar();
        }

        transaction.Commit();
    }

    private static void ExpectOneRow(int rows, Statement statement)
    {
        if (rows != 1)
        {
            throw new BenchmarkFailedException($"Expected one row, but got {rows}: {statement.Sql}");
        }
    }

    private DbCommand CreateCommand(Statement statement)
    {
        DbCommand command = connection.CreateCommand();
        (command.CommandText, command.Transaction) = (statement.Sql, _transaction);
        statement.Bind(command.Parameters, command.CreateParameter);
        return command;
    }
}
