using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// The changes that one group wants to make durable in one step. Fill in an instance and submit it to the log. The
/// instance can be reused after the write completes.
/// </summary>
/// <remarks>
/// Changes apply in this order: <see cref="Start"/>, <see cref="TruncateAfter"/>, the entries. <see cref="HardState"/>
/// applies together with them. A write larger than a batch is split across several; a crash may then keep a prefix, and
/// nothing is acknowledged before the last batch. Not thread-safe. The log owns the write from submission until
/// completion.
/// </remarks>
public sealed class LogWrite
{
    private StoredEntry[] _entries = new StoredEntry[4];

    /// <summary>The group that the write belongs to.</summary>
    public GroupId Group { get; private set; }

    /// <summary>The new term, vote, commit index and log kind, or null if unchanged.</summary>
    public HardState? HardState { get; set; }

    /// <summary>Compacts the log up to an entry.</summary>
    public LogStart? Start { get; set; }

    /// <summary>
    /// With <see cref="Start"/>, whether to drop the later entries too, because an installed snapshot has replaced the
    /// log.
    /// </summary>
    public bool IsReset { get; set; }

    /// <summary>Drops the entries above this index.</summary>
    public LogIndex? TruncateAfter { get; set; }

    /// <summary>Whether to remove the group and all its data.</summary>
    public bool IsRemoval { get; set; }

    /// <summary>Whether to clear the group's record of lost entries, because the core has recovered them.</summary>
    public bool ForgetsLoss { get; set; }

    /// <summary>
    /// Records that the group lost entries that this node may have acknowledged. The host sets this property for a loss
    /// that the log could not detect. The loss is stored with the group's state until <see cref="ForgetsLoss"/> is set,
    /// so that voting stays restricted after a restart.
    /// </summary>
    public LostEntries? Lost { get; set; }

    /// <summary>
    /// Whether this write supersedes the group's earlier writes that a full disk rejected. Otherwise the group's later
    /// writes, except for some compactions, are also rejected until the first rejected one is resubmitted
    /// (<see cref="RefusedWrites"/>).
    /// </summary>
    public bool ReplacesRefused { get; set; }

    /// <summary>The entries to append.</summary>
    public ReadOnlySpan<StoredEntry> Entries => _entries.AsSpan(0, Count);

    /// <summary>The number of entries to append.</summary>
    public int Count { get; private set; }

    /// <summary>The batch that contains the write's last part. Zero until the write is fully staged.</summary>
    public ulong Batch { get; internal set; }

    /// <summary>The new history of terms, or null if unchanged.</summary>
    internal TermHistory? History { get; set; }

    // Whether the checksums have been verified since the last entry was added.
    internal bool IsVerified { get; private set; }

    // How far the log has staged this write.
    internal bool IsBegun { get; set; }

    internal int Staged { get; set; }

    /// <summary>
    /// Whether the write contains no commands. The log reserves space for such writes on a full disk.
    /// </summary>
    public bool IsEssential
    {
        get
        {
            foreach (ref readonly StoredEntry entry in Entries)
            {
                if (entry.Kind == EntryKind.Command)
                {
                    return false;
                }
            }

            return true;
        }
    }

    // The compaction index, if the write does nothing but compact the log.
    internal LogIndex? CompactsThrough =>
        Start is { } start
        && !IsReset
        && !IsRemoval
        && !ForgetsLoss
        && Count == 0
        && (HardState, TruncateAfter, Lost, History) is (null, null, null, null)
            ? start.At.Index
            : null;

    // The write leaves entries up to this index unchanged, and requires them to be present.
    internal LogIndex LeavesThrough =>
        Start is not null || IsRemoval
            ? LogIndex.Zero
            : TruncateAfter ?? (Count > 0 ? _entries[0].Id.Index.Previous : new LogIndex(ulong.MaxValue));

    /// <summary>Resets this instance for a new write.</summary>
    public void Begin(GroupId group)
    {
        Array.Clear(_entries, 0, Count);
        (Group, HardState, Start, IsReset, TruncateAfter, IsRemoval, ForgetsLoss, Lost) = (
            group,
            null,
            null,
            false,
            null,
            false,
            false,
            null
        );
        (ReplacesRefused, History) = (false, null);
        (Count, Batch, IsVerified, IsBegun, Staged) = (0, 0, false, false, 0);
    }

    /// <summary>Resets this instance and copies in a persist request from the Raft core.</summary>
    /// <param name="group">The core's group.</param>
    /// <param name="order">
    /// The persist request. Any snapshot to be installed must already be durable under its final name.
    /// </param>
    /// <param name="runs">The terms of the entries to append, from <see cref="Ready.PersistRuns"/>.</param>
    /// <param name="entries">The source of those entries and their payloads.</param>
    /// <exception cref="ArgumentException">
    /// The runs don't match the request, or the source returned the wrong entry.
    /// </exception>
    public void Fill(GroupId group, in PersistOrder order, ReadOnlySpan<TermRun> runs, IEntrySource entries)
    {
        ArgumentNullException.ThrowIfNull(entries);
        Begin(group);
        (HardState, History) = (order.HardState, order.History);
        TruncateAfter = order.TruncateAfter;
        if (order is { Install: { } installed, ResetLog: true })
        {
            // A reset leaves nothing to truncate, because the snapshot replaces the whole log.
            Start = LogStart.Of(installed.Last, installed.MembershipIndex, installed.Membership);
            IsReset = true;
            TruncateAfter = null;
        }

        LogIndex next = order.First;
        foreach (TermRun run in runs)
        {
            if (run.First != next || run.Last < run.First)
            {
                throw new ArgumentException(
                    $"{group}: term run {run} is empty or out of sequence in persist request {order}.",
                    nameof(runs)
                );
            }

            for (; next <= run.Last; next = next.Next)
            {
                var id = new EntryId(run.Term, next);
                StoredEntry entry = entries.Find(group, id);
                if (entry.Id != id)
                {
                    throw new ArgumentException(
                        $"{group}: the entry source returned entry {entry.Id} instead of {id}.",
                        nameof(entries)
                    );
                }

                Add(entry);
            }
        }

        if (order.HasEntries ? next != order.Last.Index.Next : runs.Length > 0)
        {
            throw new ArgumentException(
                $"{group}: the term runs end before index {next}, but persist request {order} ends at {order.Last}.",
                nameof(runs)
            );
        }
    }

    /// <summary>
    /// Appends an entry to the write. <see cref="WriteAheadLog.Stage"/> checks that the entries are consecutive.
    /// </summary>
    /// <param name="entry">The entry. Its payload must not change until the write completes.</param>
    public void Add(in StoredEntry entry)
    {
        if (Count == _entries.Length)
        {
            Array.Resize(ref _entries, Count * 2);
        }

        _entries[Count++] = entry;
        IsVerified = false;
    }

    // Verifies the checksums now, while the payloads are still in this CPU's cache, instead of during staging.
    internal void VerifyChecksums()
    {
        IsVerified = true;
        foreach (ref readonly StoredEntry entry in Entries)
        {
            IsVerified &= entry.IsIntact;
        }
    }
}
