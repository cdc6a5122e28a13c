using System.Runtime.InteropServices;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Appends the entries of the <see cref="EffectsPipeline"/> to the log, and tracks them until they are applied.
/// </summary>
internal sealed class EffectsAppender(
    GroupSettings settings,
    RaftCore core,
    LocalLog log,
    PoisonEntry poison,
    WriteIntake intake,
    BatchWindow window,
    AppendedWrites appended,
    InFlightNumbers numbers,
    ExecutionCounters counters,
    Func<bool> areSessionsFull
)
{
    // The limits of one proposal, small enough that a turn stays short.
    private const int BatchEntriesMax = 1024;
    private const int BatchBytesMax = 1 << 20;

    // The limits of the entries that are not applied yet: half of the core's limits for uncommitted entries.
    private const int UnappliedEntriesMax = 32 << 10;
    private const long UnappliedBytesMax = 32 << 20;

    // Bounds the memory of a transfer.
    private const int UnappliedPartsMax = 8;

    // NodeOptions guarantees that the log accepts a command of the maximum size and this many bytes more.
    private const int EntryOverhead = 128;

    private readonly List<(QueuedWrite Queued, EffectsEncoder Effects)> _batch = [];
    private readonly List<int> _sizes = [];
    private readonly List<StoredEntry> _entries = [];
    private readonly Queue<UnappliedEntry> _unapplied = new();
    private int _batchBytes;
    private long _unappliedBytes;

    /// <summary>Whether everything that was appended has been applied.</summary>
    internal bool IsIdle => _unapplied.Count == 0;

    /// <summary>The number of entries that were appended and are not applied yet.</summary>
    internal int UnappliedCount => _unapplied.Count;

    /// <summary>Whether more entries may be appended before some are applied.</summary>
    internal bool HasRoom =>
        _unapplied.Count < UnappliedEntriesMax
        && _unappliedBytes < Math.Min(UnappliedBytesMax, Math.Min(BytesMax, settings.QueuedBytesMax));

    /// <summary>A further limit for <see cref="UnappliedBytes"/>, which one entry or batch may exceed.</summary>
    internal long BytesMax { private get; set; } = long.MaxValue;

    /// <summary>The size of the entries that were appended and are not applied yet.</summary>
    internal long UnappliedBytes => _unappliedBytes;

    /// <summary>The session time of the last <see cref="AppendKeepAlive"/> since <see cref="Restart"/>.</summary>
    internal long KeepAliveTicks { get; private set; }

    internal bool HasRoomForPart => _unapplied.Count < UnappliedPartsMax && _unappliedBytes < BytesMax;

    internal bool IsBatchFull => _sizes.Count >= BatchEntriesMax || _batchBytes >= BatchBytesMax;

    /// <summary>The size of the largest command that fits in an entry with effects.</summary>
    internal int CommandBytesMax => CommandBytesMaxOf(settings);

    /// <summary>Returns the maximum size of a part of large effects.</summary>
    /// <remarks>Pooled buffers are powers of two, so the parts of named groups leave space for their headers.</remarks>
    internal static int PartBytesMax(GroupSettings settings) =>
        Math.Min((GroupNames.IsAssigned(settings.Group) ? 511 : 512) << 10, CommandBytesMaxOf(settings));

    /// <summary>Returns whether a group's sessions have used up their part of the node's memory.</summary>
    /// <remarks>An idle group is never pruned, so named databases divide that memory between them.</remarks>
    internal static bool IsCacheFull(GroupId group, SessionTable sessions, GroupServices node)
    {
        long bytesMax = node.Memory.BytesMax;
        if (sessions.Budget < SessionTable.AnswerBytesMax)
        {
            bytesMax = node.CacheBytesOf(group, sessions.Budget);
        }

        return sessions.AnswerBytes >= bytesMax;
    }

    // Even the smallest log accepts entries of twice this minimum.
    private static int CommandBytesMaxOf(GroupSettings settings) => Math.Max(settings.CommandBytesMax, 4 << 10);

    /// <summary>Adds a write without effects to the batch.</summary>
    internal void Add(QueuedWrite queued)
    {
        _batch.Add((queued, default));
        AddSize(EntryEnvelope.SizeOf(queued.Envelope.Form, queued.Envelope.Session != 0, BodyOf(queued).Length));
    }

    /// <summary>Adds an executed write to the batch. The execution's parts must be in the log.</summary>
    /// <returns>False if the execution depends on its index, and the entry would get another index.</returns>
    internal bool TryAdd(QueuedWrite queued, ExecutionJob job)
    {
        // Every node keeps a session's results in memory, and can't refuse them once they are in the log.
        bool isNumbered = queued.Number != default;
        var effects = new EffectsEncoder(
            job.Id,
            job.Base,
            job.Confirmed,
            job.PartsAppended,
            job.Execution,
            job.Command,
            isNumbered,
            CommandBytesMax + EntryOverhead,
            isNumbered && areSessionsFull() ? EffectsEncoder.SmallResultBytesMax : EffectsEncoder.ResultBytesMax,
            queued.Write.RequestDigest
        );
        if (job.NeedsIndex && job.At.Index != core.Log.Last.Index + (ulong)(_sizes.Count + effects.Count))
        {
            queued.EntriesAhead = job.PartsAppended + effects.Count - 1;
            return false;
        }

        _batch.Add((queued, effects));
        for (int i = 0; i < effects.Count; i++)
        {
            AddSize(effects.SizeOf(i));
        }

        return true;
    }

    private void AddSize(int size)
    {
        _sizes.Add(size);
        _batchBytes += size;
    }

    private static ReadOnlySpan<byte> BodyOf(QueuedWrite queued) => queued.IsFenced ? [] : queued.Write.Command.Span;

    /// <summary>Appends the batch.</summary>
    /// <returns>False if the core refused the batch, which <see cref="TakeBatch"/> then returns.</returns>
    internal bool TryFlush(Instant now)
    {
        if (_batch.Count == 0)
        {
            return true;
        }

        if (Propose(CollectionsMarshal.AsSpan(_sizes), now) is not { } first)
        {
            return false;
        }

        PayloadBlock block = log.RentBlock(_batchBytes);
        foreach (ref readonly (QueuedWrite Queued, EffectsEncoder Effects) each in CollectionsMarshal.AsSpan(_batch))
        {
            int start = _entries.Count;
            int bytes = 0;
            for (int i = 0; i < (each.Queued.Job is null ? 1 : each.Effects.Count); i++)
            {
                Memory<byte> payload = block.Take(_sizes[start + i]);
                if (each.Queued.Job is null)
                {
                    each.Queued.Envelope.Write(BodyOf(each.Queued), payload.Span);
                }
                else
                {
                    each.Effects.Write(i, each.Queued.Envelope, payload.Span);
                }

                var id = new EntryId(first.Term, first.Index + (ulong)(start + i));
                _entries.Add(StoredEntry.Born(id, EntryKind.Command, payload));
                bytes += payload.Length;
            }

            OnAppended(each.Queued, _entries[^1].Id, bytes);
        }

        log.Append(CollectionsMarshal.AsSpan(_entries), block);
        _entries.Clear();
        ClearBatch();
        return true;
    }

    /// <summary>Removes the writes that have been added and not appended.</summary>
    internal QueuedWrite[] TakeBatch()
    {
        // An invariant violation may have interrupted TryFlush.
        QueuedWrite[] writes =
        [
            .. _batch.Select(static each => each.Queued).Where(static queued => queued.Write.Entry == EntryId.Zero),
        ];
        ClearBatch();
        return writes;
    }

    private void ClearBatch()
    {
        _batch.Clear();
        _sizes.Clear();
        _batchBytes = 0;
    }

    private void OnAppended(QueuedWrite queued, EntryId entry, int bytes)
    {
        PendingWrite write = queued.Write;
        ExecutionJob? job = queued.Job;
        Track(new UnappliedEntry(entry.Index, bytes, queued.Number, job?.Id ?? default, job?.HeldBytes ?? 0));
        intake.ReleaseBytes(write.Command.Length + 1);
        write.SetEntry(entry, keepsCommand: job is not null);
        if (job is not null)
        {
            write.Result = job.Execution.Result;
            counters.AddEffects(job.Execution.Effects.Length);
            if (Planted.ResultBeforeApply)
            {
                write.TryComplete(new WriteResult(entry.Index, write.Result));
            }
        }
        else if (write.Form == WriteForm.SkipEntry)
        {
            poison.Decide(entry);
        }

        write.Meters?.Append(write);
        appended.Add(write);
    }

    /// <summary>Appends the next part of an execution. The batch must be empty.</summary>
    internal bool TryAppendPart(QueuedWrite queued, ExecutionJob job, ReadOnlyMemory<byte> bytes, Instant now)
    {
        var part = new EffectsPart(job.Id, job.Base, job.PartsAppended, bytes);
        if (Propose([part.Size], now) is not { } entry)
        {
            return false;
        }

        PayloadBlock block = log.RentBlock(part.Size);
        Memory<byte> payload = block.Take(part.Size);
        part.Write(queued.Envelope.WallTicks, payload.Span);
        AppendAlone(entry, payload, block);
        job.PartsAppended++;
        counters.AddEffects(bytes.Length);
        return true;
    }

    /// <summary>Continues from the applied state. Call when all appended entries have been applied.</summary>
    internal void Restart() => KeepAliveTicks = 0;

    /// <summary>Appends a keep-alive for no session. The batch must be empty.</summary>
    internal void AppendKeepAlive(long wallTicks, long sessionTicks, Instant now)
    {
        int size = EntryEnvelope.SizeOf(WriteForm.KeepAlive, hasSession: false, command: 0);
        if (Propose([size], now) is { } entry)
        {
            PayloadBlock block = log.RentBlock(size);
            Memory<byte> payload = block.Take(size);
            new EntryEnvelope(WriteForm.KeepAlive, wallTicks, 0, 0, 0, 0, sessionTicks).Write([], payload.Span);
            AppendAlone(entry, payload, block);
            KeepAliveTicks = sessionTicks;
        }
    }

    private void AppendAlone(EntryId entry, ReadOnlyMemory<byte> payload, PayloadBlock block)
    {
        log.Append([StoredEntry.Born(entry, EntryKind.Command, payload)], block);
        Track(new UnappliedEntry(entry.Index, payload.Length, default, default, 0));
    }

    private EntryId? Propose(ReadOnlySpan<int> sizes, Instant now)
    {
        Proposal proposal = core.Propose(sizes, now);
        if (!proposal.IsAppended)
        {
            return null;
        }

        window.Begin(proposal.Last.Index, now);
        return proposal.First;
    }

    private void Track(in UnappliedEntry entry)
    {
        _unapplied.Enqueue(entry);
        _unappliedBytes += entry.Bytes;
        numbers.Add(entry.Number);
    }

    /// <summary>Stops tracking the entries up to an index.</summary>
    /// <returns>The last execution among those entries, if any, and the memory that their executions held.</returns>
    internal (ExecutionId Last, long HeldBytes) Settle(LogIndex through)
    {
        (ExecutionId last, long heldBytes) = (default, 0);
        while (_unapplied.TryPeek(out UnappliedEntry entry) && entry.Index <= through)
        {
            _unapplied.Dequeue();
            _unappliedBytes -= entry.Bytes;
            numbers.Remove(entry.Number);
            last = entry.Execution == default ? last : entry.Execution;
            heldBytes += entry.HeldBytes;
        }

        return (last, heldBytes);
    }

    private readonly record struct UnappliedEntry(
        LogIndex Index,
        int Bytes,
        SessionNumber Number,
        ExecutionId Execution,
        long HeldBytes
    );
}
