using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Storage;

/// <summary>Drives one log on one disk, and tracks which data must, may and must not survive a crash.</summary>
/// <remarks>
/// At most one batch is in flight, so two log states are valid after the process ends in any way: the acknowledged
/// state, and that state plus the batch being written. Anything in between means that a torn batch was accepted as
/// complete.
/// </remarks>
internal sealed partial class LogDriver
{
    private readonly LogOptions _options;
    private readonly EntryBuffer _buffer = new(64 << 10);

    // The staged writes, and those that are written but not yet durable.
    private StagedWrites _inBatch = new();
    private StagedWrites _written = new();

    // For each partially staged write, the number of entries accepted so far.
    private readonly Dictionary<LogWrite, int> _staged = [];

    private ImmutableSortedDictionary<ulong, GroupState> _live = ImmutableSortedDictionary<ulong, GroupState>.Empty;
    private ImmutableSortedDictionary<ulong, GroupState> _acknowledged = ImmutableSortedDictionary<
        ulong,
        GroupState
    >.Empty;
    private ImmutableSortedDictionary<ulong, GroupState>? _inFlight;

    // The acknowledged state after each batch. If the last batches are corrupted entirely, no trace of them remains.
    private ImmutableList<(ulong Batch, ImmutableSortedDictionary<ulong, GroupState> State)> _history = [];

    // The state that recovery reported but could not make durable because the disk was full.
    private ImmutableSortedDictionary<ulong, GroupState>? _unproven;
    private ulong _durableBatch;

    // The last durable batch when the in-flight batch was written, and whether the log is currently in a write or flush
    // call.
    private ulong _batchBefore;
    private bool _isWriting;

    // The newest batch that remained when the medium was corrupted.
    private ulong _newest = ulong.MaxValue;
    private int _lives;
    private Incarnation _incarnation;
    private bool _isOpening;

    // Whether the next recovery must, and whether it may, report a clean shutdown.
    private (bool Must, bool May) _clean = (false, true);

    internal LogDriver(SimulatedDisk disk, LogOptions options) => (Disk, _options) = (disk, options);

    internal SimulatedDisk Disk { get; }

    internal WriteAheadLog? Log { get; private set; }

    internal long Acknowledged { get; private set; }

    internal long Losses { get; private set; }

    /// <summary>
    /// Set when the medium is corrupted. The next recovery is checked only against the rules for corruption: it must
    /// report any lost data, unless the damage looks like a torn last batch.
    /// </summary>
    internal bool IsCorrupted
    {
        get;
        set
        {
            field = value;
            WasEverCorrupted |= value;
        }
    }

    /// <summary>
    /// Set permanently once the medium has been corrupted. The same corruption may be reported again, as long as
    /// nothing more is lost.
    /// </summary>
    internal bool WasEverCorrupted { get; private set; }

    /// <summary>The groups' states, including all staged writes.</summary>
    internal ImmutableSortedDictionary<ulong, GroupState> Live => _live;

    /// <summary>Creates a driver with the same history for another disk, with no log open.</summary>
    internal LogDriver On(SimulatedDisk disk) =>
        new(disk, _options)
        {
            _live = _live,
            _acknowledged = _acknowledged,
            _inFlight = _inFlight,
            _history = _history,
            _durableBatch = _durableBatch,
            _newest = _newest,
            _lives = _lives,
            _incarnation = _incarnation,
            _clean = _clean,
            IsCorrupted = IsCorrupted,
            WasEverCorrupted = WasEverCorrupted,
        };

    internal GroupState Of(GroupId group) =>
        _live.TryGetValue(group.Value, out GroupState? state) ? state : GroupState.Empty;

    /// <summary>Stages as much of a write as fits, and updates the model with the accepted part.</summary>
    internal StageOutcome Stage(LogWrite write)
    {
        GroupState before = _live.TryGetValue(write.Group.Value, out GroupState? former)
            ? former
            : GroupState.Empty with
            {
                Life = ++_lives,
            };
        int staged = _staged.TryGetValue(write, out int known) ? known : -1;
        StageOutcome outcome = Log!.Stage(write);
        Settle();
        EntryId last = Log.LastOf(write.Group);
        int now = outcome == StageOutcome.Staged ? write.Count : CountTaken(write, last, staged);
        if (now > staged)
        {
            GroupState after = staged < 0 ? before.Begin(write) : before;
            for (int i = Math.Max(staged, 0); i < now; i++)
            {
                after = after.Append(write.Entries[i]);
            }

            _live = write.IsRemoval ? _live.Remove(write.Group.Value) : _live.SetItem(write.Group.Value, after);
            _staged[write] = now;
        }

        Require(
            Log.LastOf(write.Group) == Of(write.Group).Last,
            $"g{write.Group.Value} ends at {Log.LastOf(write.Group)} in memory, but the model expects "
                + $"{Of(write.Group).Last}"
        );
        if (outcome == StageOutcome.Staged)
        {
            _staged.Remove(write);
            _inBatch.Writes.Add(write);
            if (staged < 0 && write.TruncateAfter is { } kept)
            {
                _inBatch.Truncated.Add((write.Group.Value, kept.Value));
            }
        }

        return outcome;
    }

    internal void Write()
    {
        (_inFlight, _batchBefore, _isWriting) = (_live, Log!.DurableBatch, true);
        Log.Write();
        _isWriting = false;
        (_inBatch, _written) = (_written, _inBatch);
    }

    internal FlushToken Flush()
    {
        _isWriting = true;
        FlushToken token = Log!.Flush();
        _isWriting = false;
        foreach (LogWrite write in _written.Writes)
        {
            Require(
                token.Covers(write),
                $"the flush of batch {token.Batch} doesn't cover a write of batch {write.Batch}"
            );
        }

        foreach (LogWrite write in _inBatch.Writes)
        {
            Require(
                !token.Covers(write),
                $"the flush of batch {token.Batch} covers a write of batch {write.Batch}, which hasn't been written yet"
            );
        }

        CheckFormat(token.Batch);
        Acknowledged += _written.Writes.Count;
        _clean.May = false;
        _written.Clear();
        (_acknowledged, _inFlight) = (_inFlight!, null);
        Require(
            token.Batch > _durableBatch,
            $"batch numbers must increase, but batch {token.Batch} was flushed after batch {_durableBatch}"
        );
        _durableBatch = token.Batch;
        _history = _history.Add((token.Batch, _acknowledged));
        return token;
    }

    /// <summary>Writes a marker batch, which contains no new data.</summary>
    internal void Mark()
    {
        if (Log!.StageMark())
        {
            Log.Write();
            Log.Flush();
            _clean.May = false;
            _durableBatch = Log.DurableBatch;
        }
    }

    internal bool Maintain()
    {
        bool isMore = Log!.Maintain();
        Settle();
        return isMore;
    }

    internal void Close()
    {
        WriteAheadLog log = Log!;
        bool wasStaged = log.HasStaged;
        _inFlight = log.HasStaged ? _live : _inFlight;
        _clean.May = true;
        ulong before = log.DurableBatch;
        _batchBefore = before;
        log.Close();
        if (wasStaged)
        {
            Acknowledged += _inBatch.Writes.Count;
            _history = _history.Add((before + 1, _live));
        }

        (_acknowledged, _inFlight) = (_live, null);
        _inBatch.Clear();
        _staged.Clear();
        _durableBatch = log.DurableBatch;
        _clean.Must = log.DurableBatch > before + (wasStaged ? 1UL : 0);
        Log = null;
    }

    /// <summary>
    /// Discards the driver's volatile state after the process has ended. Its open handles are invalid.
    /// </summary>
    internal void Abandon()
    {
        Log = null;
        _isWriting = false;
        _inBatch.Clear();
        _written.Clear();
        _staged.Clear();
        _clean.Must = false;
    }

    /// <summary>Reads a range and compares it with the model.</summary>
    /// <param name="group">The group.</param>
    /// <param name="first">The first index to read.</param>
    /// <param name="last">The last index to read.</param>
    /// <param name="mayFail">Whether a disk read error is acceptable.</param>
    internal void Read(GroupId group, ulong first, ulong last, bool mayFail)
    {
        LogReadOutcome outcome = Log!.Read(group, new LogIndex(first), new LogIndex(last), _buffer);
        GroupState state = Of(group);
        bool isThere = first > state.Start.At.Index.Value && first <= state.Last.Index.Value;
        Require(
            outcome == LogReadOutcome.Damaged
                ? mayFail || IsCorrupted
                : (outcome == LogReadOutcome.Read) == (isThere || first > last),
            $"reading g{group.Value} {first}..{last} returned {outcome}, but the group has entries "
                + $"{state.Start.At.Index.Value + 1}..{state.Last.Index.Value}"
        );
        ulong index = first;
        foreach (StoredEntry entry in _buffer.Entries)
        {
            Require(
                state.Knows(index) && index <= last && LogCompare.AreEqual(state.At(index), entry),
                $"reading g{group.Value} entry {index} returned {entry} instead of "
                    + $"{(state.Knows(index) ? state.At(index).ToString() : "no entry")}"
            );
            index++;
        }

        Require(
            outcome != LogReadOutcome.Read || first > last || index > first,
            $"reading g{group.Value} {first}..{last} returned no entries"
        );
    }

    internal static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw new InvariantViolationException(message);
        }
    }

    internal static void Require(
        bool holds,
        [InterpolatedStringHandlerArgument(nameof(holds))] ref LazyAssertionMessage message
    )
    {
        if (!holds)
        {
            throw new InvariantViolationException(message.Text());
        }
    }

    // The last accepted entry identifies a partial write's progress, because entry IDs are never reused.
    private static int CountTaken(LogWrite write, EntryId last, int staged)
    {
        for (int i = write.Count - 1; i >= 0; i--)
        {
            if (write.Entries[i].Id == last)
            {
                return i + 1;
            }
        }

        return staged;
    }

    // Accounts for the internal batches that the log wrote after the last batch with data.
    private void Settle()
    {
        _durableBatch = Math.Max(_durableBatch, Log!.DurableBatch);
        if (Log.IsProven && _unproven is { } proven)
        {
            (_acknowledged, _inFlight, _unproven) = (proven, null, null);
            _history = _history.Add((_durableBatch, proven));
        }
    }
}
