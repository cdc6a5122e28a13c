using System.Text.RegularExpressions;
using System.Threading.Channels;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A queue for asynchronous writes, which are accepted immediately and written in batches.</summary>
/// <remarks>
/// (1) Until written, queued writes exist only in this node's memory. A client that can't afford to lose a write must
/// either bypass the queue or wait for the result. (2) Writes are applied in the order they were accepted. Consecutive
/// writes of one sender may share a log entry, unless they need their own transaction. (3) Failures are returned to a
/// waiting client, and the last <see cref="FailuresMax"/> are kept for inspection.
/// </remarks>
internal sealed partial class WriteQueue : IAsyncDisposable
{
    internal const int FailuresMax = 256;

    private const int BatchMax = 128;

    // The limit on SQL text and values in a merged entry. Far below the maximum command size, so merging never makes a
    // write too large.
    private const int BatchCharacters = 128 << 10;

    private static readonly TimeSpan FlushInterval = TimeSpan.FromMilliseconds(50);

    private readonly QueuedWriter _writer;
    private readonly QueueCapacity _capacity;
    private readonly TimeSpan _drainTimeout;
    private readonly Channel<QueuedWrite> _waiting = Channel.CreateUnbounded<QueuedWrite>();
    private readonly Queue<QueueFailure> _failures = new();
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _abandon = new();
    private readonly Task _loop;
    private long _sequence = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() * 1_000_000;
    private long _persisted;
    private LogIndex _last;

    /// <param name="writer">Writes the requests.</param>
    /// <param name="capacity">Limits the queue's capacity.</param>
    /// <param name="drainTimeout">
    /// How long shutdown waits for queued writes. Any that remain are abandoned, although one that was already sent may
    /// still take effect.
    /// </param>
    internal WriteQueue(QueuedWriter writer, QueueCapacity capacity, TimeSpan drainTimeout)
    {
        (_writer, _capacity, _drainTimeout) = (writer, capacity, drainTimeout);
        _loop = RunAsync();
    }

    /// <summary>The sequence number of the last write that completed or failed.</summary>
    internal long Persisted => Interlocked.Read(ref _persisted);

    internal int Length => _waiting.Reader.Count;

    /// <summary>The recent failures, oldest first.</summary>
    internal QueueFailure[] Failures
    {
        get
        {
            lock (_gate)
            {
                return [.. _failures];
            }
        }
    }

    /// <summary>Enqueues a write as soon as there is capacity.</summary>
    /// <param name="request">The request. One without statements completes once all earlier writes have.</param>
    /// <param name="bytes">The request's size.</param>
    /// <param name="isAwaited">Whether a client is waiting for the result.</param>
    /// <param name="timeout">How long to wait for capacity.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <returns>Null if the wait timed out or the queue has shut down.</returns>
    internal async Task<QueuedWrite?> AddAsync(
        SqlRequest request,
        long bytes,
        bool isAwaited,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        if (!await _capacity.EnterAsync(bytes, timeout, cancellation))
        {
            return null;
        }

        // The lock keeps sequence numbers in queue order.
        lock (_gate)
        {
            var write = new QueuedWrite(_sequence + 1, request, bytes, isAwaited);
            if (!_waiting.Writer.TryWrite(write))
            {
                return null;
            }

            _sequence++;
            return write;
        }
    }

    /// <summary>Stops accepting writes and drains the queue.</summary>
    public async ValueTask DisposeAsync()
    {
        _capacity.Close();
        _waiting.Writer.TryComplete();
        _abandon.CancelAfter(_drainTimeout);
        await _loop;
        _abandon.Dispose();
    }

    private async Task RunAsync()
    {
        List<QueuedWrite> batch = [];
        while (await _waiting.Reader.WaitToReadAsync(CancellationToken.None))
        {
            await GatherAsync(batch);
            for (int first = 0; first < batch.Count; )
            {
                int count = CountMerged(batch, first);
                await WriteAsync(batch.GetRange(first, count));
                first += count;
            }

            batch.Clear();
        }
    }

    private async Task GatherAsync(List<QueuedWrite> batch)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(_abandon.Token);
        deadline.CancelAfter(FlushInterval);
        try
        {
            do
            {
                while (batch.Count < BatchMax && _waiting.Reader.TryRead(out QueuedWrite? write))
                {
                    _capacity.Leave(write.Bytes);
                    batch.Add(write);
                }
            } while (
                batch.Count < BatchMax
                && !batch.Exists(static write => write.IsAwaited)
                && await _waiting.Reader.WaitToReadAsync(deadline.Token)
            );
        }
        catch (OperationCanceledException)
        {
            // The flush interval is over. Write the batch gathered so far.
        }
    }

    private static int CountMerged(List<QueuedWrite> batch, int first)
    {
        int count = 1;
        long characters = SizeOf(batch[first].Request);
        while (
            CanMerge(batch[first].Request)
            && first + count < batch.Count
            && CanMerge(batch[first + count].Request)
            && batch[first + count].Request.Sender == batch[first].Request.Sender
            && (characters += SizeOf(batch[first + count].Request)) <= BatchCharacters
        )
        {
            count++;
        }

        return count;
    }

    // A statement that begins, ends or configures a transaction would also affect the requests merged with it. A drop
    // would be refused after another request's failure.
    private static bool CanMerge(SqlRequest request) =>
        request is { User: null, AllOrNothing: false, StepBudget: SqlRequest.DefaultStepBudget }
        && !request.Statements.Any(static statement => ActsOnOthers().IsMatch(statement.Sql));

    // No match timeout: a process suspended mid-match would time out, and the exception would kill the queue. The
    // pattern doesn't backtrack.
    [GeneratedRegex(
        @"\b(?:BEGIN|START|COMMIT|END|ROLLBACK|SAVEPOINT|RELEASE|PRAGMA|VACUUM|DROP|"
            + @"last_insert_rowid|changes|total_changes)\b",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex ActsOnOthers();

    private static long SizeOf(SqlRequest request)
    {
        long size = 0;
        foreach (SqlStatement statement in request.Statements)
        {
            size += statement.Sql.Length;
            foreach (SqlParameter parameter in statement.Parameters)
            {
                size += parameter.Value.Kind is SqlValueKind.Text or SqlValueKind.Blob
                    ? parameter.Value.Bytes.Length
                    : sizeof(long);
            }
        }

        return size;
    }

    private async Task WriteAsync(List<QueuedWrite> writes)
    {
        QueuedWrite[] nonEmpty = [.. writes.Where(static write => write.Request.Statements.Count > 0)];
        if (nonEmpty.Length > 0)
        {
            SqlRequest merged =
                nonEmpty.Length == 1
                    ? nonEmpty[0].Request
                    : new SqlRequest([.. nonEmpty.SelectMany(static write => write.Request.Statements)])
                    {
                        AnswerBytesMax = int.MaxValue,
                        Sender = nonEmpty[0].Request.Sender,
                    };
            (SqlAnswer answer, Exception? failure) = await ResultOfAsync(merged);
            if (failure is null && answer.Refusal is not null && nonEmpty.Length > 1)
            {
                // One of the writes rolled back the whole entry. Retry each separately so that the others succeed.
                foreach (QueuedWrite write in nonEmpty)
                {
                    await WriteAsync([write]);
                }
            }
            else
            {
                Distribute(nonEmpty, answer, isUnknown: failure is not (null or RejectedException));
            }
        }

        foreach (QueuedWrite write in writes)
        {
            Interlocked.Exchange(ref _persisted, write.Sequence);
            write.Complete(QueuedWrite.Nothing with { Index = _last });
        }
    }

    // Converts replication failures into results, so that they reach waiting clients and the failure list. Failure is
    // null if the result came from the state machine. Only then is a rejected request known to have had no effect, so
    // that its writes may be retried separately.
    private async Task<(SqlAnswer Answer, Exception? Failure)> ResultOfAsync(SqlRequest request)
    {
        try
        {
            (SqlAnswer answer, _last) = await _writer.WriteAsync(request, _abandon.Token);
            return (answer, null);
        }
        catch (GraftException failure)
        {
            return Refused(failure, failure.Message);
        }
        catch (OperationCanceledException canceled)
        {
            return Refused(
                canceled,
                "the node stopped before the write was acknowledged; if the write had already been sent, the "
                    + "outcome is unknown"
            );
        }
#pragma warning disable CA1031 // Fail only this write, or the later ones would wait forever.
        catch (Exception exception)
        {
            return Refused(exception, $"the outcome of the write is unknown: {exception.Message}");
        }
#pragma warning restore CA1031

        static (SqlAnswer Answer, Exception? Failure) Refused(Exception cause, string message) =>
            (new SqlAnswer([], 0, new SqlFailure(-1, 1, message)), cause);
    }

    private void Distribute(QueuedWrite[] writes, SqlAnswer answer, bool isUnknown)
    {
        int offset = 0;
        int next = 0;
        foreach (QueuedWrite write in writes)
        {
            List<SqlResult> own = [];
            int end = offset + write.Request.Statements.Count;
            for (; next < answer.Results.Count && answer.Results[next].Item < end; next++)
            {
                own.Add(answer.Results[next] with { Item = answer.Results[next].Item - offset });
            }

            offset = end;

            // A request with a transaction is never merged, so RolledBackFrom needs no offset.
            SqlAnswer share = answer with { Results = own };
            RecordFailures(write, share);
            write.IsOutcomeUnknown = isUnknown;
            write.Complete(new SqlWritten(share, _last));
        }
    }

    private void RecordFailures(QueuedWrite write, SqlAnswer answer)
    {
        lock (_gate)
        {
            foreach (
                SqlFailure failure in answer.Refusal is { } refusal ? [refusal] : answer.Results.OfType<SqlFailure>()
            )
            {
                _failures.Enqueue(
                    new QueueFailure(write.Sequence, answer.Refusal is null ? failure.Item : -1, failure.Message)
                );
                if (_failures.Count > FailuresMax)
                {
                    _failures.Dequeue();
                }
            }
        }
    }
}
