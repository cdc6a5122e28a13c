using Graft.Consensus;
using Graft.Storage;

namespace Graft.Pages;

/// <summary>Makes commits durable, and records the journal's extent in the control file. Thread-safe.</summary>
internal sealed class JournalFlusher(
    StoreDirectory directory,
    StoreHealth health,
    ControlFile control,
    JournalIndex index,
    GenerationSet generations,
    JournalWriter writer
)
{
    private readonly Lock _gate = new();
    private volatile Progress _durable = new(0, 0, 0, LogIndex.Zero);
    private volatile bool _upgrades;

    /// <summary>Whether the control file durably keeps out the releases that can't read patches.</summary>
    internal bool AllowsPatches => control.Version > 1;

    /// <summary>The applied index of the last durable commit.</summary>
    internal LogIndex Applied => _durable.Applied;

    /// <summary>The version of the last durable commit.</summary>
    internal long Version => _durable.Version;

    /// <summary>The newest segment whose head is durable. Only earlier segments may be folded.</summary>
    internal uint Segment => _durable.Segment;

    /// <summary>The committed journal bytes that are not durable.</summary>
    internal long UnflushedBytes => Math.Max(0, writer.LastCommit.Position - _durable.Position);

    /// <summary>Makes the next flush record the newest format version.</summary>
    internal void RequestUpgrade() => _upgrades = true;

    /// <summary>Makes everything durable that was committed before the call.</summary>
    internal void Flush()
    {
        lock (_gate)
        {
            health.ThrowIfUnusable();
            CommitPoint last = writer.LastCommit;
            Progress before = _durable;
            bool upgrades = _upgrades && control.Version < ControlFile.FormatVersion;
            if (before.Segment == last.Segment.Number && before.Position == last.Position && !upgrades)
            {
                return;
            }

            Generation[] added =
            [
                .. last
                    .State.Files.Select(file => generations.Find(file.Generation)!)
                    .Where(static generation => generation.IsUnflushed),
            ];
            Guarded(() =>
            {
                Array.ForEach(added, static generation => generation.Flush());
                foreach (Segment segment in index.Segments)
                {
                    if (segment.Number >= control.Extent.LastSegment && segment.Number <= last.Segment.Number)
                    {
                        segment.FlushHandle!.Flush();
                    }
                }

                if (before.Segment != last.Segment.Number || added.Length > 0)
                {
                    directory.Flush();
                }

                control.Write(
                    control.Extent with
                    {
                        LastSegment = last.Segment.Number,
                        LastLength = last.Length,
                    },
                    upgrades
                );
            });
            Array.ForEach(added, static generation => generation.IsUnflushed = false);
            _durable = new Progress(last.Segment.Number, last.Position, last.State.Version, last.State.Applied);
        }
    }

    /// <summary>Durably records that recovery starts at a segment, so that earlier segments may be deleted.</summary>
    internal void StartAt(uint segment)
    {
        lock (_gate)
        {
            health.ThrowIfUnusable();
            Guarded(() => control.Write(control.Extent with { FirstSegment = segment }));
        }
    }

    // Records a failure before the lock is released, so that no other thread repeats a failed fsync and trusts it.
    private void Guarded(Action change)
    {
        try
        {
            change();
        }
        catch (DiskException failure) when (!StoreDirectory.IsFull(failure))
        {
            throw health.Fail(failure);
        }
    }

    private sealed record Progress(uint Segment, long Position, long Version, LogIndex Applied);
}
