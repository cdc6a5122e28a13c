namespace Graft.Run.Files;

/// <summary>A transaction that waits for a publication of files, and may share its round of replication.</summary>
/// <param name="commit">The transaction, of which nothing has been sent.</param>
/// <param name="numbers">The numbers of all of its pages.</param>
/// <param name="pages">The concatenated pages, which must stay valid until <see cref="Prepare"/> has returned.</param>
/// <param name="machine">This node's replica.</param>
internal sealed class WaitingCommit(
    PageCommit commit,
    ReadOnlyMemory<uint> numbers,
    ReadOnlyMemory<byte> pages,
    PageStateMachine machine
)
{
    // A larger transaction gains little, and would often be encoded twice.
    private const int BytesMax = 256 << 10;

    private CancellationToken _cancellation;

    /// <summary>The transaction's only command, or nothing if it must be sent after the barrier.</summary>
    internal ReadOnlyMemory<byte> Command { get; private set; }

    /// <summary>The outcome when the barrier completes, or null if the transaction is not in the log.</summary>
    internal BatchOutcome? Outcome { get; set; }

    /// <summary>Encodes the transaction, which may then be sent until the wait is canceled.</summary>
    internal void Prepare(CancellationToken cancellation) =>
        (Command, _cancellation) = (
            pages.Length <= BytesMax ? commit.EncodeWhole(numbers.Span, pages.Span) : default,
            cancellation
        );

    /// <summary>Returns whether the transaction may follow a batch that is the run's next command.</summary>
    internal bool MayFollow(ReadOnlyMemory<byte> batch) =>
        !Command.IsEmpty && !_cancellation.IsCancellationRequested && machine.Accepts(batch);
}
