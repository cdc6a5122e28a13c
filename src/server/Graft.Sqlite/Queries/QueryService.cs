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
    internal StatementTimes Times { get; } = new(time, inline ? static work => work() : null);

    /// <summary>The running work, including writes and transactions.</summary>
    internal ActivityMonitor Activity { get; private init; } = new(time, inline);

    /// <summary>The results of recent writes.</summary>
    internal RecentResultCache RecentResults { get; init; } = new();

    /// <summary>Whether all work runs on the caller's thread.</summary>
    internal bool IsInline => inline;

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
    internal ValueTask<ReadOnlyMemory<byte>> RunAsync(
        ReaderQuery query,
        QueryContext context,
        CancellationToken cancellation
    ) => new(Start(query, context, streamCancellation: null, cancellation).Task);

    /// <summary>Runs a query, and streams its result if that turns out to be large.</summary>
    /// <remarks>The token doesn't cancel the stream.</remarks>
    /// <exception cref="SqlFormatException">The query is malformed.</exception>
    /// <exception cref="QueryFailedException">The database could not be read.</exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    internal async ValueTask<EncodedRead> ReadAsync(
        ReaderQuery query,
        QueryContext context,
        CancellationToken cancellation
    )
    {
        // A stream takes over the source. The source has no timer, and so needs no disposal otherwise.
        var stop = new CancellationTokenSource();
        await using CancellationTokenRegistration link = cancellation.UnsafeRegister(
            static source => ((CancellationTokenSource)source!).Cancel(),
            stop
        );
        QueryJob job = Start(query, context, stop, stop.Token);
        ReadOnlyMemory<byte> whole = await job.Task;
        return new EncodedRead(whole, job.Stream, context.Applied);
    }

    private QueryJob Start(
        ReaderQuery query,
        QueryContext context,
        CancellationTokenSource? streamCancellation,
        CancellationToken cancellation
    )
    {
        var job = new QueryJob(this, readers(), query, context, streamCancellation, cancellation);
        job.Start();
        return job;
    }

    internal ResultChunks CreateChunks() => new(newScratch, time, waits: !inline);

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
            await UseAsync(pool, reader, user, () =>
            {
                reader.Connection.Extensions.ThrowIfIncomplete();
                description = Description.Of(reader, sql.Span, cancellation);
            });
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
        await foreach (SqlAnswer chunk in Begin(query, new QueryContext(), cancellation).ReadAsync(cancellation))
        {
            yield return chunk;
        }
    }

    /// <summary>
    /// Starts a query and waits for its first chunk, because until then the query may restart on a later snapshot.
    /// </summary>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    internal async ValueTask<SqlStream> OpenStreamAsync(
        SqlQuery query,
        QueryContext context,
        CancellationToken cancellation
    )
    {
        ReaderQuery encoded = SqlQueryCodec.ForReader(query);
        var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        StreamingResult? stream = null;
        try
        {
            QueryJob job = Start(encoded, context, stop, stop.Token);
            ReadOnlyMemory<byte> whole = await job.Task;
            stream = job.Stream;
            stream?.ExpireUnlessRead(time);
            return SqlStream.Of(
                stream?.ReadAsync(CancellationToken.None) ?? new WholeAnswer(SqlAnswerCodec.Decode(whole)),
                context.Applied
            );
        }
        finally
        {
            // A stream takes over the source.
            (stream is null ? stop : null)?.Dispose();
        }
    }

    private StreamingResult Begin(SqlQuery query, QueryContext context, CancellationToken cancellation)
    {
        ReaderQuery encoded = SqlQueryCodec.ForReader(query);
        var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        ResultChunks chunks = CreateChunks();
        return new StreamingResult(chunks, RunToEndAsync(encoded, context, chunks, stop.Token), stop);
    }

    private async Task RunToEndAsync(
        ReaderQuery query,
        QueryContext context,
        ResultChunks chunks,
        CancellationToken cancellation
    )
    {
        ReadOnlyMemory<byte>? last = null;
        try
        {
            last = await RunAsync(readers(), query, context, chunks.Add, mayRunHere: false, cancellation);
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

    /// <summary>Runs a query under its limits and permissions, and lists it as an activity meanwhile.</summary>
    /// <param name="pool">The readers.</param>
    /// <param name="query">The query.</param>
    /// <param name="context">Receives the index of the snapshot.</param>
    /// <param name="give">Receives all chunks but the last; null if the result isn't streamed.</param>
    /// <param name="mayRunHere">Whether this thread has a large stack, and may be kept for any time.</param>
    /// <param name="cancellation">Cancels the query.</param>
    internal async Task<ReadOnlyMemory<byte>> RunAsync(
        ReaderPool pool,
        ReaderQuery query,
        QueryContext context,
        Action<byte[], ReaderHooks>? give,
        bool mayRunHere,
        CancellationToken cancellation
    )
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        TrackedWork work = Activity.Track(new RunningQuery(query, stop));
        ReadOnlyMemory<byte>? result = null;
        TimeSpan spent = TimeSpan.Zero;
        try
        {
            while (true)
            {
                ValueTask<(ReaderPool, Reader)> taking = pool.TakeAsync(
                    query.Asker,
                    isStream: give is not null,
                    stop.Token
                );
                mayRunHere &= taking.IsCompleted;
                (pool, Reader reader) = await taking;
                long began = time.GetTimestamp();
                await UseAsync(
                    pool,
                    reader,
                    query.User,
                    () =>
                    {
                        context.RecordSnapshot(reader.Applied);
                        result = Run(reader, query, give, spent, stop.Token);
                    },
                    mayRunHere
                );
                if (result is not null)
                {
                    break;
                }

                // The query was preempted in favor of principals that had fewer readers, or the reader's generation was
                // replaced. Retry on a later snapshot, which is just as valid.
                spent += time.GetElapsedTime(began);
                pool = readers();
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
        }
        catch (Exception exception) when (MemoryScope.IsShortage(exception))
        {
            result = SqlAnswerCodec.EncodeFailure(MemoryErrors.Query);
        }
        finally
        {
            work.End();
        }

        return work.Reason is { } reason ? SqlAnswerCodec.EncodeFailure(reason) : result.GetValueOrDefault();
    }

    // A name that a missing extension defines is unknown on this node, even if it is shared (SharedNames). So a query
    // that succeeds is correct, but an error may be this node's alone.
    private static ReadOnlyMemory<byte>? Run(
        Reader reader,
        ReaderQuery query,
        Action<byte[], ReaderHooks>? give,
        TimeSpan spent,
        CancellationToken cancellation
    )
    {
        ExtensionSet extensions = reader.Connection.Extensions;
        extensions.ThrowIfReplaced(reader.Connection);
        if (extensions.Problem is null)
        {
            return QueryRun.Run(reader, query, give, spent, cancellation);
        }

        if (extensions.MissingCollations.Contains(ExtensionSet.DefaultCollation, StringComparer.Ordinal))
        {
            extensions.ThrowIfIncomplete();
        }

        ReadOnlyMemory<byte>? result = QueryRun.Run(
            reader,
            query,
            give is null ? null : Checked(give, extensions),
            spent,
            cancellation
        );
        if (result is { } last)
        {
            ThrowIfFailed(last, extensions);
        }

        return result;

        static Action<byte[], ReaderHooks> Checked(Action<byte[], ReaderHooks> give, ExtensionSet extensions) =>
            (chunk, hooks) =>
            {
                ThrowIfFailed(chunk, extensions);
                give(chunk, hooks);
            };

        static void ThrowIfFailed(ReadOnlyMemory<byte> answer, ExtensionSet extensions)
        {
            if (SqlAnswerCodec.FindFailure(answer) is not null)
            {
                extensions.ThrowIfIncomplete();
            }
        }
    }

    // Runs an action here or on the reader's worker, and then returns the reader to the pool. Runs nothing if the
    // reader's generation has just been replaced.
    private async ValueTask UseAsync(ReaderPool pool, Reader reader, string? user, Action run, bool runsHere = false)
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

            if (runsHere)
            {
                Use();
            }
            else
            {
                await reader.Worker.RunForClientAsync(Use);
            }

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

        void Use()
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
        }
    }
}
