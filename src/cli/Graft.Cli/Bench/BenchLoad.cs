using Graft.Client;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A benchmark workload, in which each client makes one call at a time.</summary>
internal sealed record BenchLoad
{
    internal const string Table = "graft_bench";

    /// <summary>The number of rows created for reads.</summary>
    internal const int RowsToRead = 1000;

    // Reads per ten calls in a mixed workload.
    private const int ReadsOfTen = 9;

    internal required string Kind { get; init; }

    internal required int Clients { get; init; }

    internal required TimeSpan Duration { get; init; }

    /// <summary>The size of each row's text, in bytes.</summary>
    internal required int RowBytes { get; init; }

    /// <summary>Calls per second across all clients, or null for no limit.</summary>
    internal double? Rate { get; init; }

    /// <summary>Custom SQL for each call, or null to use the built-in statements.</summary>
    internal string? Sql { get; init; }

    internal bool HasTable => Sql is null;

    /// <summary>The SQL that creates the table and, for workloads that read, inserts the rows.</summary>
    internal string Setup =>
        $"CREATE TABLE {Table}(id INTEGER PRIMARY KEY, body TEXT)"
        + (
            Kind == "write"
                ? ""
                : $"; WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {RowsToRead}) "
                    + $"INSERT INTO {Table} SELECT i, hex(zeroblob({(RowBytes + 1) / 2})) FROM n"
        );

    internal async Task RunAsync(
        GraftClient client,
        BenchTally tally,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        end.CancelAfter(Duration);
        long began = time.GetTimestamp();
        long calls = 0;
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => Task.Run(RunOneAsync, CancellationToken.None)));

        async Task RunOneAsync()
        {
            while (!end.IsCancellationRequested)
            {
                long call = Interlocked.Increment(ref calls) - 1;
                long start = time.GetTimestamp();
                if (Rate is { } rate)
                {
                    // Measure latency from the scheduled start to avoid coordinated omission: a stalled cluster would
                    // otherwise get fewer calls and appear fast.
                    var due = TimeSpan.FromSeconds(call / rate);
                    TimeSpan wait = due - time.GetElapsedTime(began);
                    if (wait > TimeSpan.Zero && !await WaitAsync(wait, time, end.Token))
                    {
                        return;
                    }

                    start = began + (long)(due.TotalSeconds * time.TimestampFrequency);
                }

                bool isWrite = Sql is null
                    ? Kind == "write" || (Kind == "mixed" && call % 10 >= ReadsOfTen)
                    : SqlScript.FirstWord(Sql) is not ("SELECT" or "VALUES");
                try
                {
                    await CallAsync(client, call, isWrite, cancellation);
                    tally.Succeed(time.GetElapsedTime(start), isWrite);
                }
                catch (GraftException failed)
                {
                    tally.Fail(failed);
                }
                catch (FailureException failed)
                {
                    tally.Fail(failed);
                }
                catch (OperationCanceledException)
                {
                    // Ctrl+C: the outcome of this call is unknown.
                    tally.Fail(new UnknownOutcomeException("The call was canceled.", default));
                    return;
                }
            }
        }
    }

    private static async Task<bool> WaitAsync(TimeSpan wait, TimeProvider time, CancellationToken end)
    {
        try
        {
            await Task.Delay(wait, time, end);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private async Task CallAsync(GraftClient client, long call, bool isWrite, CancellationToken cancellation)
    {
        SqlStatement statement =
            Sql is not null ? new SqlStatement(Sql)
            : isWrite
                ? new SqlStatement(
                    $"INSERT INTO {Table}(body) VALUES (?)",
                    [new SqlParameter(null, SqlValue.FromText(new string('x', RowBytes)))]
                )
            : new SqlStatement(
                $"SELECT body FROM {Table} WHERE id = ?",
                [new SqlParameter(null, SqlValue.FromInteger(1 + (call % RowsToRead)))]
            );
        ReadOnlyMemory<byte> response = isWrite
            ? (
                await client.WriteAsync(
                    SqlWire.Encode(new SqlRequest([statement]) { AllOrNothing = true }),
                    default,
                    cancellation
                )
            ).Answer
            : (
                await client.QueryAsync(SqlWire.Encode(new SqlQuery([statement])), default, default, cancellation)
            ).Answer;
        if (StateMachineResponse.OfDatabase(response).FirstFailure is { } failure)
        {
            throw new FailureException(
                FailureMap.OfSql(failure, statement.Sql, isWrite ? Outcome.NotApplied : Outcome.None)
            );
        }
    }
}
