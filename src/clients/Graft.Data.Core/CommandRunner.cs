using System.Data;
using System.Runtime.ExceptionServices;

namespace Graft.Data;

/// <summary>Executes a command or batch, which can have one open reader at a time.</summary>
internal sealed class CommandRunner
{
    private readonly List<CancellationTokenSource> _running = [];
    private GraftDataReader? _reader;

    /// <summary>Whether a reader is open.</summary>
    internal bool IsReading => _reader is not null;

    /// <summary>Cancels all pending executions and reads.</summary>
    internal void Cancel()
    {
        CancellationTokenSource[] running;
        lock (_running)
        {
            running = [.. _running];
        }

        foreach (CancellationTokenSource each in running)
        {
            Cancel(each);
        }

        _reader?.Cancel();
    }

    /// <summary>Closes the open reader, if any.</summary>
    internal void CloseReader() => _reader?.Dispose();

    /// <summary>Executes the command and returns a reader for its rows.</summary>
    internal Task<GraftDataReader> ReadAsync(
        CommandWork work,
        CommandBehavior behavior,
        CancellationToken cancellation
    ) =>
        RunAsync(
            work,
            async (connection, cursor, cancelled) =>
            {
                try
                {
                    await cursor.NextResultAsync(cancelled);
                }
                catch
                {
                    await cursor.DisposeAsync();
                    throw;
                }

                return _reader = connection.Track(new GraftDataReader(connection, cursor, behavior, reader =>
                    {
                        _reader = null;
                        connection.Forget(reader);
                        return behavior.HasFlag(CommandBehavior.CloseConnection)
                            ? connection.CloseAsync()
                            : Task.CompletedTask;
                    }));
            },
            cancellation
        );

    /// <summary>Executes the command and discards its rows.</summary>
    /// <returns>The number of rows changed, or −1 if only queries ran.</returns>
    internal Task<int> RunAsync(CommandWork work, CancellationToken cancellation) =>
        RunAsync(
            work,
            static async (_, results, cancelled) =>
            {
                if (results.OnlyChange is { } changed)
                {
                    return changed;
                }

                await using ResultCursor cursor = results;
                while (await cursor.NextResultAsync(cancelled)) { }

                return cursor.RowsAffected;
            },
            cancellation
        );

    /// <summary>Executes the command for a single value.</summary>
    /// <returns>The first value of the first row, or null if there are no rows.</returns>
    internal Task<object?> ReadScalarAsync(CommandWork work, CancellationToken cancellation) =>
        RunAsync(
            work,
            static async (_, results, cancelled) =>
            {
                if (results.OnlyQuery is { } rows)
                {
                    return rows.Count == 0 ? null : ResultRows.ToObject(rows[0][0]);
                }

                await using ResultCursor cursor = results;
                object? value =
                    await cursor.NextResultAsync(cancelled) && await cursor.ReadAsync(cancelled)
                        ? cursor.Rows!.GetValue(0)
                        : null;
                await cursor.SkipBufferedAsync();
                return value;
            },
            cancellation
        );

    /// <exception cref="InvalidOperationException">The connection isn't open.</exception>
    internal static GraftConnection Open(GraftConnection? connection, string operation) =>
        connection is { State: not ConnectionState.Closed }
            ? connection
            : throw new InvalidOperationException($"{operation} can only be called when the connection is open.");

    // A separate method, because in an async method the analyzers demand CancelAsync.
    private static void Cancel(CancellationTokenSource source)
    {
        try
        {
            source.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The execution has just completed.
        }
    }

    private async Task<T> RunAsync<T>(
        CommandWork work,
        Func<GraftConnection, ResultCursor, CancellationToken, ValueTask<T>> read,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();

        // Capture the parameter values now, because the application may change them while the call is queued.
        BoundStatement[] statements = [];
        ExceptionDispatchInfo? bindFailure = null;
        try
        {
            statements = work.Bind();
        }
#pragma warning disable CA1031 // Rethrown after the errors that take precedence.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            bindFailure = ExceptionDispatchInfo.Capture(exception);
        }

        using var running = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await (work.Connection?.Turns.EnterAsync(cancellation) ?? Task.CompletedTask);
        try
        {
            if (IsReading)
            {
                throw new InvalidOperationException(
                    "An open reader is already associated with this command. Close it before opening a new one."
                );
            }

            GraftConnection connection = Open(work.Connection, work.Operation);
            bindFailure?.Throw();
            connection.ThrowIfNotOfTransaction(work.Transaction, statements);
            lock (_running)
            {
                _running.Add(running);
            }

            AnswerPart[] parts = await connection.ExecuteAsync(statements, work.IsAtomic, work.Timeout, running.Token);
            return await read(connection, new ResultCursor(parts), running.Token);
        }
        catch (Exception failed) when (FailureMap.CanMap(failed))
        {
            work.Connection?.RecordFailure();
            throw FailureMap.Of(failed);
        }
        catch (GraftSqlException)
        {
            work.Connection?.RecordFailure();
            throw;
        }
        finally
        {
            lock (_running)
            {
                _running.Remove(running);
            }

            work.Connection?.Turns.Exit();
        }
    }
}
