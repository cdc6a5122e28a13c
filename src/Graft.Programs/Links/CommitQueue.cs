using System.Buffers.Binary;
using System.Threading.Channels;
using Graft.DatabasePages;
using Graft.Supervisor;

namespace Graft.Programs;

/// <summary>The commits of one database on their way into the log, one after the other.</summary>
/// <param name="run">The run that they belong to.</param>
/// <param name="database">The name of the database.</param>
/// <param name="pageSize">Bytes of a page.</param>
/// <param name="link">Where the decisions go.</param>
/// <param name="observer">Sees the pages and the outcome of each transaction.</param>
internal sealed class CommitQueue(
    PageRun run,
    string database,
    int pageSize,
    SupervisorLink link,
    ICommitObserver observer
)
{
    // The number of parts of a large commit that may be queued. Each has up to 2 MiB.
    private const int WaitingMax = 2;

    private readonly Channel<ReceivedSupervisorMessage> _waiting = Channel.CreateBounded<ReceivedSupervisorMessage>(
        new BoundedChannelOptions(WaitingMax)
        {
            SingleReader = true,
            SingleWriter = true,
            AllowSynchronousContinuations = true,
        }
    );

    private PageCommit? _commit;

    /// <summary>Called with the reason when a commit is rejected.</summary>
    internal Action<string>? Refused { get; init; }

    /// <summary>Queues the next message for this database, waiting while the queue is full.</summary>
    internal ValueTask AddAsync(ReceivedSupervisorMessage news) => _waiting.Writer.WriteAsync(news);

    /// <summary>Marks the end of the messages.</summary>
    internal void End() => _waiting.Writer.TryComplete();

    /// <summary>Sends commits until <see cref="End"/> is called.</summary>
    /// <returns>False if the run is over, in which case no further outcome may reach the application.</returns>
    internal async Task<bool> RunAsync()
    {
        bool isOver = false;
        await foreach (ReceivedSupervisorMessage news in _waiting.Reader.ReadAllAsync())
        {
            using (news)
            {
                isOver = isOver || !await TakeAsync(news);
                if (isOver)
                {
                    link.Kill();
                }
            }
        }

        return !isOver;
    }

    private async ValueTask<bool> TakeAsync(ReceivedSupervisorMessage news)
    {
        PageOutcome outcome;
        if (news.Kind == SupervisorMessage.Dropped)
        {
            outcome = _commit is { } begun ? await begun.DropAsync() : PageOutcome.Done;
            _commit = null;
            observer.Discard();
            return outcome != PageOutcome.RunIsOver;
        }

        (uint size, uint[] numbers, ReadOnlyMemory<byte> pages) = Read(news.Body);
        PageCommit commit = _commit ??= run.Begin(database, news.Header.Number, pageSize, size);
        outcome = commit.Reason.Length > 0 ? PageOutcome.Refused : await commit.SendAsync(numbers, pages, news.IsYes);
        if (outcome == PageOutcome.RunIsOver)
        {
            return false;
        }

        observer.Add(numbers, pages.Span);

        // A rejection partway through is reported after the last part, because the supervisor always sends all parts.
        if (news.IsYes)
        {
            _commit = null;
            if (outcome == PageOutcome.Done)
            {
                observer.Commit(size);
            }
            else
            {
                observer.Discard();
                Refused?.Invoke(commit.Reason);
            }

            link.Decide(news.Header.Number, outcome == PageOutcome.Done);
        }

        return true;
    }

    private (uint Size, uint[] Numbers, ReadOnlyMemory<byte> Pages) Read(ReadOnlyMemory<byte> body)
    {
        const int Counts = 8;
        uint size = BinaryPrimitives.ReadUInt32LittleEndian(body.Span);
        uint[] numbers = new uint[BinaryPrimitives.ReadInt32LittleEndian(body.Span[4..])];
        for (int place = 0; place < numbers.Length; place++)
        {
            numbers[place] = BinaryPrimitives.ReadUInt32LittleEndian(body.Span[(Counts + (4 * place))..]);
        }

        return (size, numbers, body.Slice(Counts + (4 * numbers.Length), numbers.Length * pageSize));
    }
}
