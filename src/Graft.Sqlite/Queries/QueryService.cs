using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>Runs queries concurrently with the writer. Each query gets its own reader and snapshot.</summary>
/// <param name="readers">Returns the reader pool of the current database.</param>
/// <param name="accounts">The accounts and their permissions.</param>
/// <param name="failed">Called for each error that the query itself did not cause.</param>
/// <param name="newScratch">
/// Creates spill storage for results that are consumed slowly, or returns null if none is available.
/// </param>
/// <param name="time">The clock.</param>
/// <param name="inline">Whether all work runs on the caller's thread, as in a simulation.</param>
internal sealed class QueryService(
    Func<ReaderPool> readers,
    AccountStore accounts,
    Action<SqliteException> failed,
    Func<ScratchBytes?> newScratch,
    TimeProvider time,
    bool inline
)
{
    /// <summary>Statement timings, including the writer's.</summary>
    internal StatementTimes Times { get; } = new(time);

    /// <summary>The running work, including writes and transactions.</summary>
    internal ActivityMonitor Activity { get; private init; } = new(time, inline);

    /// <summary>The results of recent writes.</summary>
    internal RecentResultCache RecentResults { get; } = new();

    /// <summary>Creates a service for another database, with the same accounts and spill storage.</summary>
    internal QueryService With(ReaderPool pool) =>
        new(() => pool, accounts, static _ => { }, newScratch, time, inline) { Activity = Activity };

    /// <summary>Whether an account may read all tables. Null stands for a caller without restrictions.</summary>
    internal bool MayReadAll(string? user) =>
        user is null || accounts.Current.Accounts.GetValueOrDefault(user)?.Rights.MayReadAll == true;

    /// <summary>Runs a query.</summary>
    /// <returns>The encoded result.</returns>
    /// <exception cref="SqlFormatException">The query is malformed.</exception>
    /// <exception cref="SqliteException">The database could not be read.</exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    internal ValueTask<ReadOnlyMemory<byte>> RunAsync(ReaderQuery query, CancellationToken cancellation) =>
        RunAsync(query, give: null, cancellation);

    /// <summary>Prepares a statement without running it.</summary>
    /// <param name="sql">The SQL text. Only the first statement is used.</param>
    /// <param name="asker">The requesting user and address.</param>
    /// <param name="user">The account whose permissions apply; null to allow reading everything.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <exception cref="SqliteException">The database could not be read.</exception>
    /// <exception cref="OperationCanceledException">The request was canceled.</exception>
    internal async ValueTask<SqlDescription> DescribeAsync(
        ReadOnlyMemory<byte> sql,
        QueryPrincipal asker,
        string? user,
        CancellationToken cancellation
    )
    {
        SqlDescription? description = null;
        while (description is null)
        {
            (ReaderPool pool, Reader reader) = await readers().TakeAsync(asker, isStream: false, cancellation);
            await UseAsync(pool, reader, user, () => description = Description.Of(reader, sql.Span, cancellation));
        }

        return description;
    }

    /// <summary>Runs Graft's own short queries on one snapshot, without any authorization.</summary>
    /// <exception cref="SqliteException">The database could not be read.</exception>
    /// <exception cref="OperationCanceledException">The wait for a reader was canceled.</exception>
    internal async ValueTask ReadInternalAsync(
        QueryPrincipal asker,
        Action<SqliteConnection> read,
        CancellationToken cancellation
    )
    {
        for (bool hasRun = false; !hasRun; )
        {
            (ReaderPool pool, Reader reader) = await readers().TakeAsync(asker, isStream: false, cancellation);
            await UseAsync(pool, reader, user: null, () =>
            {
                hasRun = true;
                read(reader.Connection);
            });
        }
    }

    /// <inheritdoc cref="SqliteStateMachine.StreamAsync"/>
    internal async IAsyncEnumerable<SqlAnswer> StreamAsync(
        SqlQuery query,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        await foreach (SqlAnswer chunk in Begin(SqlQueryCodec.ForReader(query), cancellation).ReadAsync())
        {
            yield return chunk;
        }
    }

    /// <summary>
    /// Starts a query whose result is consumed in chunks. If a reader is free, the query takes its snapshot
    /// immediately.
    /// </summary>
    /// <param name="query">The query.</param>
    /// <param name="cancellation">Cancels the query.</param>
    internal StreamingResult Begin(ReaderQuery query, CancellationToken cancellation)
    {
        var queryCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var chunks = new ResultChunks(newScratch, time, waits: !inline);
        return new StreamingResult(chunks, RunToEndAsync(query, chunks, queryCancellation.Token), queryCancellation);
    }

    private async Task RunToEndAsync(ReaderQuery query, ResultChunks chunks, CancellationToken cancellation)
    {
        ReadOnlyMemory<byte>? last = null;
        try
        {
            last = await RunAsync(query, chunks.Add, cancellation);
        }
        catch (SqliteException exception)
        {
            throw new QueryFailedException(exception);
        }
        finally
        {
            chunks.End(last);
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>> RunAsync(
        ReaderQuery query,
        Action<byte[], ReaderHooks>? give,
        CancellationToken cancellation
    )
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        TrackedWork work = Activity.Track(new RunningQuery(query, stop));
        ReadOnlyMemory<byte> result = default;
        try
        {
            result = await RunUntilDoneAsync(query, give, stop.Token);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
        }
        finally
        {
            work.End();
        }

        return work.Reason is { } reason ? SqlAnswerCodec.EncodeFailure(reason) : result;
    }

    private async ValueTask<ReadOnlyMemory<byte>> RunUntilDoneAsync(
        ReaderQuery query,
        Action<byte[], ReaderHooks>? give,
        CancellationToken cancellation
    )
    {
        TimeSpan spent = TimeSpan.Zero;
        try
        {
            while (true)
            {
                (ReaderPool pool, Reader reader) = await readers()
                    .TakeAsync(query.Asker, isStream: give is not null, cancellation);
                long began = time.GetTimestamp();
                if (await RunAsync(pool, reader, query, give, spent, cancellation) is { } result)
                {
                    return result;
                }

                // The query was preempted in favor of principals that had fewer readers, or the reader's generation was
                // replaced. Retry on a later snapshot, which is just as valid.
                spent += time.GetElapsedTime(began);
            }
        }
        catch (Exception exception) when (MemoryScope.IsShortage(exception))
        {
            return SqlAnswerCodec.EncodeFailure(MemoryErrors.Query);
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>?> RunAsync(
        ReaderPool pool,
        Reader reader,
        ReaderQuery query,
        Action<byte[], ReaderHooks>? give,
        TimeSpan spent,
        CancellationToken cancellation
    )
    {
        ReadOnlyMemory<byte>? result = null;
        await UseAsync(pool, reader, query.User, () => result = QueryRun.Run(reader, query, give, spent, cancellation));
        return result;
    }

    // Runs an action as a job of the reader's worker, and then returns the reader to the pool. Runs nothing if the
    // reader's generation has just been replaced.
    private async ValueTask UseAsync(ReaderPool pool, Reader reader, string? user, Action run)
    {
        // After an unexpected exception, a statement may still be active on the reader. That statement would keep the
        // old snapshot open, and the next query would read stale data.
        bool isReusable = false;
        bool wasRefused = false;
        try
        {
            using (MemoryScope.Enter(pool.Memory))
            {
                if (!reader.TryBegin())
                {
                    return;
                }
            }

            await reader.Worker.RunForClientAsync(() =>
            {
                using var scope = MemoryScope.Enter(pool.Memory);
                if (
                    user is not null
                    && accounts.Current.Accounts.GetValueOrDefault(user) is var account
                    && account?.Rights.MayReadAll != true
                )
                {
                    reader.LimitTo(new BytecodePermissionCheck(account, user, isQuery: true));
                }

                var reads = ReadErrorWatch.Start();
                try
                {
                    run();
                }
                catch (SqliteException)
                {
                    MemoryScope.ThrowIfRefused();
                    throw;
                }
                finally
                {
                    wasRefused = scope is { WasRefused: true };
                    reader.ReleaseMemory();
                }

                reads.ThrowIfFailed();
                reader.ThrowIfUnreadable();
            });
            reader.End();
            isReusable = !reader.IsPrivate && !wasRefused;
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or SqlFormatException or ChangeStreamException)
        {
            // The reader is still usable.
            reader.End();
            isReusable = !reader.IsPrivate && reader.Pin?.Pages.Failure is null;
            throw;
        }
        catch (SqliteException exception)
        {
            reader.ThrowIfUnreadable();
            failed(exception);
            throw;
        }
        catch (OutOfMemoryException exception)
        {
            throw new SqliteException(ResultCode.NoMemory, MemoryErrors.Query.Message, exception);
        }
        finally
        {
            pool.Return(reader, isReusable);
        }
    }
}
