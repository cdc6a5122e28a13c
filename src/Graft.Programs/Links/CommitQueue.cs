using System.Buffers.Binary;
using System.Threading.Channels;
using Graft.DatabasePages;
using Graft.Supervisor;

namespace Graft.Programs;

/// <summary>Submits the commits of one database to the replicated log, one at a time.</summary>
/// <param name="run">The application run that the commits belong to.</param>
/// <param name="database">The name of the database.</param>
/// <param name="pageSize">The page size in bytes.</param>
/// <param name="link">The connection to the supervisor, which receives the outcome of each commit.</param>
/// <param name="observer">Receives the pages and the outcome of each transaction.</param>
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
    internal ValueTask AddAsync(ReceivedSupervisorMessage message) => _waiting.Writer.WriteAsync(message);

    /// <summary>Marks the end of the messages.</summary>
    internal void End() => _waiting.Writer.TryComplete();

    /// <summary>Sends commits until <see cref="End"/> is called.</summary>
    /// <returns>False if the run is over, in which case no further outcome may reach the application.</returns>
    internal async Task<bool> RunAsync()
    {
        bool isOver = false;
        await foreach (ReceivedSupervisorMessage message in _waiting.Reader.ReadAllAsync())
        {
            using (message)
            {
                isOver = isOver || !await TakeAsync(message);
                if (isOver)
                {
                    link.Kill();
                }
            }
        }

        return !isOver;
    }

    private async ValueTask<bool> TakeAsync(ReceivedSupervisorMessage message)
    {
        PageOutcome outcome;
        if (message.Kind == SupervisorMessage.Dropped)
        {
            outcome = _commit is { } begun ? await begun.DropAsync() : PageOutcome.Done;
            _commit = null;
            observer.Discard();
            return outcome != PageOutcome.RunIsOver;
        }

        (uint size, uint[] numbers, ReadOnlyMemory<byte> pages) = Read(message.Body);
        PageCommit commit = _commit ??= run.Begin(database, message.Header.Number, pageSize, size);
        outcome =
            commit.Reason.Length > 0 ? PageOutcome.Refused : await commit.SendAsync(numbers, pages, message.IsYes);
        if (outcome == PageOutcome.RunIsOver)
        {
            return false;
        }

        observer.Add(numbers, pages.Span);

        // A rejection partway through is reported after the last part, because the supervisor always sends all parts.
        if (message.IsYes)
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

            link.Decide(message.Header.Number, outcome == PageOutcome.Done);
        }

        return true;
    }

    private (uint Size, uint[] Numbers, ReadOnlyMemory<byte> Pages) Read(ReadOnlyMemory<byte> body)
    {
        const int Counts = 8;
        uint size = BinaryPrimitives.ReadUInt32LittleEndian(body.Span);
        uint[] numbers = new uint[BinaryPrimitives.ReadInt32LittleEndian(body.Span[4..])];
        for (int i = 0; i < numbers.Length; i++)
        {
            numbers[i] = BinaryPrimitives.ReadUInt32LittleEndian(body.Span[(Counts + (4 * i))..]);
        }

        return (size, numbers, body.Slice(Counts + (4 * numbers.Length), numbers.Length * pageSize));
    }
}
