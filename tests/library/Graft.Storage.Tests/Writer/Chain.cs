using Graft.Consensus;
using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Writer;

/// <summary>
/// Simulates a group that keeps two writes in flight, appends an entry on each completion, and compacts the older half
/// once.
/// </summary>
internal sealed class Chain(LogWriter writer, GroupId group, ulong entries) : ILogCompletion
{
    internal const ulong Kept = 200;

    private ulong _submitted;
    private ulong _told;
    private int _isTelling;

    internal TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Submit only one write. All others are submitted from the completion callback, which keeps them in order.
    internal void Start() => writer.Submit(Next(), this);

    void ILogCompletion.Durable(LogWrite write, FlushToken token)
    {
        if (
            Interlocked.Exchange(ref _isTelling, 1) != 0
            || !token.Covers(write)
            || (write.Count > 0 && write.Entries[0].Id.Index.Value != _told + 1)
        )
        {
            Done.TrySetException(
                new InvalidOperationException(
                    $"{group}: told of {write.Entries[0].Id} after {_told}, or of two at once."
                )
            );
            return;
        }

        _told += (ulong)write.Count;
        if (_told == Kept && write.Count > 0)
        {
            writer.Submit(Compaction(group, 1, Kept), this);
        }

        while (_submitted < Math.Min(entries, _told + 2))
        {
            writer.Submit(Next(), this);
        }

        if (_told == entries)
        {
            Done.TrySetResult();
        }

        Volatile.Write(ref _isTelling, 0);
    }

    void ILogCompletion.NoSpace(LogWrite write) => Done.TrySetException(new InvalidOperationException("no space"));

    void ILogCompletion.Failed(LogWrite write, Exception why) => Done.TrySetException(why);

    private LogWrite Next()
    {
        var write = new LogWrite();
        write.Begin(group);
        write.Add(Entry(1, ++_submitted, size: 100));
        return write;
    }
}
