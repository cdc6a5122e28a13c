using System.Text;
using System.Transactions;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using IsolationLevel = System.Data.IsolationLevel;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// Sends all commands of a migration as one write. The migration and the history row are thus atomic, so a killed
/// migrator leaves no partial migration. A single write also never conflicts with the writes of a running application.
/// The exception is a command that suppresses the transaction: it runs alone, and splits the migration into several
/// writes.
/// </summary>
internal sealed class GraftMigrationCommandExecutor(
    IExecutionStrategy strategy,
    IRawSqlCommandBuilder sql,
    IRelationalCommandDiagnosticsLogger logger,
    ICurrentDbContext currentContext
) : IMigrationCommandExecutor
{
    public void ExecuteNonQuery(IEnumerable<MigrationCommand> migrationCommands, IRelationalConnection connection) =>
        ExecuteNonQuery([.. migrationCommands], connection, new MigrationExecutionState(), commitTransaction: true);

    public int ExecuteNonQuery(
        IReadOnlyList<MigrationCommand> migrationCommands,
        IRelationalConnection connection,
        MigrationExecutionState executionState,
        bool commitTransaction,
        IsolationLevel? isolationLevel = null
    )
    {
        ThrowIfInTransaction(migrationCommands, connection, executionState);
        using TransactionScope scope = SuppressAmbient();
        return strategy.Execute(
            this,
            (_, self) => self.Run(migrationCommands, connection, executionState),
            verifySucceeded: null
        );
    }

    public Task ExecuteNonQueryAsync(
        IEnumerable<MigrationCommand> migrationCommands,
        IRelationalConnection connection,
        CancellationToken cancellationToken = default
    ) =>
        ExecuteNonQueryAsync(
            [.. migrationCommands],
            connection,
            new MigrationExecutionState(),
            commitTransaction: true,
            null,
            cancellationToken
        );

    public async Task<int> ExecuteNonQueryAsync(
        IReadOnlyList<MigrationCommand> migrationCommands,
        IRelationalConnection connection,
        MigrationExecutionState executionState,
        bool commitTransaction,
        IsolationLevel? isolationLevel = null,
        CancellationToken cancellationToken = default
    )
    {
        CallerContext.Leave();
        ThrowIfInTransaction(migrationCommands, connection, executionState);
        using TransactionScope scope = SuppressAmbient();
        return await strategy.ExecuteAsync(
            this,
            (_, self, cancellation) => self.RunAsync(migrationCommands, connection, executionState, cancellation),
            verifySucceeded: null,
            cancellationToken
        );
    }

    private static TransactionScope SuppressAmbient() =>
        new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);

    private void ThrowIfInTransaction(
        IReadOnlyList<MigrationCommand> commands,
        IRelationalConnection connection,
        MigrationExecutionState state
    )
    {
        if (connection.CurrentTransaction is null || state.Transaction is not null)
        {
            return;
        }

        // The foreign_keys pragma has no effect within a transaction, so dropping a table would delete the rows that
        // reference it.
        if (
            strategy.RetriesOnFailure
            || commands.Any(static each => each.TransactionSuppressed || ForeignKeySwitch.Is(each))
        )
        {
            throw new NotSupportedException(
                "This migration cannot run in a user-initiated transaction, because it rebuilds a table or contains "
                    + "a command that must run outside a transaction, or because retries on failure are enabled. "
                    + "Run the migration without a transaction; each migration is already atomic."
            );
        }
    }

    private int Run(
        IReadOnlyList<MigrationCommand> commands,
        IRelationalConnection connection,
        MigrationExecutionState state
    )
    {
        connection.Open();
        try
        {
            // The migrator used this transaction only to read the history.
            state.Transaction?.Commit();
            state.Transaction?.Dispose();
            state.Transaction = null;

            int result = 0;
            while (state.LastCommittedCommandIndex < commands.Count)
            {
                (MigrationCommand next, int end) = Join(commands, state.LastCommittedCommandIndex);
                result = next.ExecuteNonQuery(connection);
                (state.LastCommittedCommandIndex, state.AnyOperationPerformed) = (end, true);
            }

            return result;
        }
        catch when (commands.Any(ForeignKeySwitch.Is))
        {
            ForeignKeySwitch.TurnOn(connection);
            throw;
        }
        finally
        {
            connection.Close();
        }
    }

    private async Task<int> RunAsync(
        IReadOnlyList<MigrationCommand> commands,
        IRelationalConnection connection,
        MigrationExecutionState state,
        CancellationToken cancellation
    )
    {
        await connection.OpenAsync(cancellation);
        try
        {
            if (state.Transaction is { } reading)
            {
                await reading.CommitAsync(cancellation);
                await reading.DisposeAsync();
                state.Transaction = null;
            }

            int result = 0;
            while (state.LastCommittedCommandIndex < commands.Count)
            {
                (MigrationCommand next, int end) = Join(commands, state.LastCommittedCommandIndex);
                result = await next.ExecuteNonQueryAsync(connection, cancellationToken: cancellation);
                (state.LastCommittedCommandIndex, state.AnyOperationPerformed) = (end, true);
            }

            return result;
        }
        catch when (commands.Any(ForeignKeySwitch.Is))
        {
            ForeignKeySwitch.TurnOn(connection);
            throw;
        }
        finally
        {
            await connection.CloseAsync();
        }
    }

    // Joins commands up to the next one that must run alone. If the first command must run alone, returns only that
    // one.
    private (MigrationCommand Next, int End) Join(IReadOnlyList<MigrationCommand> commands, int start)
    {
        int end = start + 1;
        if (!commands[start].TransactionSuppressed)
        {
            while (end < commands.Count && !commands[end].TransactionSuppressed)
            {
                end++;
            }
        }

        if (end == start + 1)
        {
            return (commands[start], end);
        }

        var text = new StringBuilder();
        for (int at = start; at < end; at++)
        {
            Append(text, commands[at].CommandText);
        }

        return (new MigrationCommand(sql.Build(text.ToString()), currentContext.Context, logger), end);
    }

    // Terminates the command if necessary. An application's SQL may lack the final semicolon or end in a comment.
    private static void Append(StringBuilder text, string command)
    {
        string trimmed = command.TrimEnd();
        text.Append(trimmed);
        int lastLine = trimmed.LastIndexOf('\n') + 1;
        bool isEnded = trimmed.EndsWith(';') && !trimmed.AsSpan(lastLine).Contains("--", StringComparison.Ordinal);
        text.AppendLine(isEnded || trimmed.Length == 0 ? "" : $"{Environment.NewLine};");
    }
}
