using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Tracks when this node learned that entries were committed, by a monotonic clock. Not thread-safe.</summary>
internal sealed class CommitTimes(IArchivedGroup group, Uptime clock)
{
    private const int SamplesMax = 4096;
    private const int PageBytes = 4096;

    private readonly List<(LogIndex Committed, TimeSpan At)> _samples = [];

    /// <summary>The commit index at the last sample.</summary>
    internal LogIndex Committed { get; private set; }

    internal async Task SampleAsync(CancellationToken cancellation)
    {
        LogIndex committed = (await group.ReadAsync(new(ulong.MaxValue), 1, cancellation)).Committed;
        if (committed <= Committed)
        {
            return;
        }

        Committed = committed;
        if (_samples.Count < SamplesMax)
        {
            _samples.Add((committed, clock.Now));
        }
        else
        {
            _samples[^1] = (committed, _samples[^1].At);
        }
    }

    /// <summary>Returns when an entry was first seen committed.</summary>
    internal TimeSpan TimeOf(LogIndex index) =>
        _samples.FindIndex(each => each.Committed >= index) is >= 0 and int at ? _samples[at].At : clock.Now;

    internal void Forget(LogIndex through) => _samples.RemoveAll(each => each.Committed <= through);

    /// <summary>
    /// Finds the first committed write after an entry. Entries of other kinds are archived only with the next write. A
    /// compacted entry counts as a write.
    /// </summary>
    /// <returns>Null if there is none up to <see cref="Committed"/>.</returns>
    internal async Task<LogIndex?> FindWriteAfterAsync(LogIndex index, CancellationToken cancellation)
    {
        while (index < Committed)
        {
            EntryPage page = await group.ReadAsync(index.Next, PageBytes, cancellation);
            if (page.IsCut || page.Entries.Count == 0)
            {
                return index.Next;
            }

            foreach (StoredEntry entry in page.Entries)
            {
                index = entry.Id.Index;
                if (entry.Kind == EntryKind.Command)
                {
                    return index;
                }
            }
        }

        return null;
    }
}
