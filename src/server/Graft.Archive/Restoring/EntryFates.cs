using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Finds out which writes took effect under effects replication (docs/internals/effects.md).</summary>
/// <remarks>
/// The outcome isn't in the entry: it depends on the chain of executions and on the session table. So the node's
/// own state is replayed from the preceding base snapshot, without the database, which is most of that snapshot.
/// </remarks>
/// <param name="source">The archive.</param>
internal sealed class EntryFates(GroupSource source)
{
    private readonly SkippedEntries _skips = new(source);
    private readonly HashSet<string> _excluded = new(StringComparer.Ordinal);
    private IReadOnlyList<GroupHistory> _histories = [];

    /// <summary>The entries that were void, or whose effects were dropped.</summary>
    internal HashSet<LogIndex> Ineffective { get; } = [];

    /// <summary>The requested entries that no base snapshot and unbroken log lead to.</summary>
    internal HashSet<LogIndex> Unknown { get; } = [];

    /// <summary>Decides the fate of entries.</summary>
    /// <param name="entries">The entries, in ascending order.</param>
    /// <param name="histories">The archive's contents, newest epoch first.</param>
    /// <param name="cancellation">Cancels the replay.</param>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task DecideAsync(
        List<LogIndex> entries,
        IReadOnlyList<GroupHistory> histories,
        CancellationToken cancellation
    )
    {
        _histories = histories;

        // A replay up to one entry decides all entries since its snapshot, so start with the newest.
        for (int last = entries.Count - 1; last >= 0; )
        {
            LogIndex entry = entries[last];
            if (await TryReplayAsync(entry, cancellation) is not { } start)
            {
                Unknown.Add(entry);
                start = entry.Previous;
            }

            while (last >= 0 && entries[last] > start)
            {
                last--;
            }
        }
    }

    // Returns the entry after which the replay began, or null if no replay reaches the entry.
    private async Task<LogIndex?> TryReplayAsync(LogIndex entry, CancellationToken cancellation)
    {
        while (Plan(entry) is var (history, plan))
        {
            try
            {
                await ReplayAsync(history, plan, cancellation);
                return plan.Base?.Last ?? default(LogIndex);
            }
            catch (ArchiveException exception) when (exception.IsOfObject || exception.Error == ArchiveError.Newer)
            {
                if (exception.Object is not { } name || !_excluded.Add(name))
                {
                    return null;
                }

                // A tail is deleted after being sealed. A new listing shows the segment with the same entries.
                _histories =
                    exception.Error == ArchiveError.NotFound ? await source.ListAsync(cancellation) : _histories;
                _histories = [.. _histories.Select(each => _excluded.Aggregate(each, static (h, n) => h.Without(n)))];
            }
            catch (Exception exception) when (exception is InvalidDataException or ApplyHaltedException)
            {
                return null;
            }
        }

        return null;
    }

    private (GroupHistory History, RestorePlan Plan)? Plan(LogIndex entry)
    {
        foreach (GroupHistory history in _histories.Where(each => each.Restorable.Any(range => range.Contains(entry))))
        {
            // A snapshot that includes the entry doesn't show its fate.
            var earlier = new GroupHistory(
                history.Group,
                history.Epoch,
                history.Pieces,
                history.Bases.Where(each => each.Last < entry),
                history.Skips
            );
            if (earlier.PlanTo(entry).Plan is { } plan)
            {
                return (earlier, plan);
            }
        }

        return null;
    }

    private async Task ReplayAsync(GroupHistory history, RestorePlan plan, CancellationToken cancellation)
    {
        var ineffective = new List<LogIndex>();
        await _skips.FindAfterAsync(history, plan.Last, cancellation);
        var options = new ReplayOptions
        {
            Skipped = await _skips.ReadAsync(history, plan.Base?.Last ?? default, cancellation),
            OnIneffective = ineffective.Add,
        };
        await using LogReplay replay = await LogReplay.BeginFromAsync(
            new EmptyMachine(),
            new MachineContext(source.Cluster, new NodeId(1), source.Group),
            plan.Base is { } start
                ? new(start.Name.Last, await ReadSystemStateAsync(start, cancellation), IsWithoutMachine: true)
                : null,
            options
        );
        using var reader = new PlanReader(source.Store, source.Keys, history, plan);
        while (await reader.ReadAsync(cancellation) is { Count: > 0 } page)
        {
            cancellation.ThrowIfCancellationRequested();
            await replay.ApplyAsync(page);
        }

        Ineffective.UnionWith(ineffective);
    }

    // Returns the start of the snapshot's content.
    private async Task<MemoryStream> ReadSystemStateAsync(ArchivedBase start, CancellationToken cancellation)
    {
        using BaseDownload download = start.Open(source.Store, source.Keys);
        using var parser = new SnapshotParser(SnapshotExpectation.Anything);
        var content = new MemoryStream();
        byte[] buffer = new byte[64 << 10];
        while (
            content.Length < SystemState.BytesMax(content.GetBuffer().AsSpan(0, (int)content.Length))
            && await download.ReadAsync(buffer, cancellation) is > 0 and int count
        )
        {
            if (Parse(parser, buffer.AsSpan(0, count), content) is not null)
            {
                throw ArchiveException.Damaged($"{start.Name}-", "the snapshot is corrupt.");
            }
        }

        content.Position = 0;
        return content;
    }

    private static SnapshotFault? Parse(SnapshotParser parser, ReadOnlySpan<byte> bytes, MemoryStream content)
    {
        SnapshotFault? fault;
        while (parser.TryTake(ref bytes, out fault))
        {
            if (parser.ContentBytes > content.Length)
            {
                content.Write(parser.Unit[SnapshotFormat.ChunkHeaderBytes..]);
            }
        }

        return fault;
    }
}
