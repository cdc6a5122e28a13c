using Graft.Consensus;

namespace Graft.Run.Files.Tests;

/// <summary>A single-node log that applies and commits each command immediately.</summary>
internal sealed class DirectLog(PageStateMachine machine, ulong last = 0) : IPageWriter
{
    public int CommandBytesMax => 1 << 20;

    public bool IsLeader => true;

    /// <summary>The index of the last command.</summary>
    internal ulong Last { get; private set; } = last;

    public async ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        var entry = new EntryId(new Term(1), new LogIndex(++Last));
        var batch = new CommandBatch();
        batch.Add(command, new AppliedAt(entry.Index, DateTimeOffset.UnixEpoch, 0));
        await machine.ApplyAsync(batch);
        await machine.CommitAsync(new StateCommit(entry, [], ReplacesRows: false));
        return new WriteResult(entry.Index, batch.AnswerAt(0));
    }

    public ValueTask<WriteResult> ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        WriteAsync(command, cancellation);
}
