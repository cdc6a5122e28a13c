using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The leader's record of how much of a group's log is archived. Thread-safe.</summary>
/// <remarks>
/// Entries are uploaded first in tails (small, temporary objects) and later again in sealed segments (large, permanent
/// objects). Sealed entries need no further work.
/// </remarks>
internal sealed class GroupProgress
{
    /// <summary>The target payload size of a sealed segment.</summary>
    internal const int SealBytes = 16 << 20;

    /// <summary>
    /// How long uploaded entries wait to be sealed if they amount to less than <see cref="SealBytes"/>.
    /// </summary>
    internal static readonly TimeSpan SealAge = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();

    // Entries after this index were sealed without gaps.
    private LogIndex _floor;
    private LogIndex _sealed;
    private LogIndex _sent;
    private EntryMark _sealedMark;
    private EntryMark _sentMark;
    private long _bytes;
    private int _runs;
    private DateTimeOffset? _since;
    private bool _isUrgent;

    /// <param name="through">The index up to which entries are already sealed or can no longer be uploaded.</param>
    /// <param name="mark">The fingerprint of that entry.</param>
    /// <param name="isUrgent">
    /// Whether earlier entries are missing from the archive. If so, the next segment is sealed immediately, so that
    /// other members notice the gap and upload a base snapshot.
    /// </param>
    internal GroupProgress(LogIndex through, EntryMark mark, bool isUrgent) =>
        (_floor, _sealed, _sent, _sealedMark, _sentMark, _isUrgent) = (through, through, through, mark, mark, isUrgent);

    /// <summary>The next entry to upload, and the fingerprint of the preceding entry.</summary>
    internal (LogIndex First, EntryMark Before) Unsent
    {
        get
        {
            lock (_gate)
            {
                return (_sent.Next, _sentMark);
            }
        }
    }

    /// <summary>The next entry to seal, the fingerprint of the preceding entry, and the last entry uploaded.</summary>
    internal (LogIndex First, EntryMark Before, LogIndex Last) Unsealed
    {
        get
        {
            lock (_gate)
            {
                return (_sealed.Next, _sealedMark, _sent);
            }
        }
    }

    /// <summary>The number of tails that have received entries since the last segment was sealed.</summary>
    internal int Runs => Volatile.Read(ref _runs);

    /// <summary>Whether all uploaded entries are sealed.</summary>
    internal bool IsAllSealed
    {
        get
        {
            lock (_gate)
            {
                return _sealed == _sent;
            }
        }
    }

    /// <summary>Whether a segment has been sealed since tracking began or resumed after a gap.</summary>
    internal bool HasSealed
    {
        get
        {
            lock (_gate)
            {
                return _sealed > _floor;
            }
        }
    }

    /// <summary>Whether the uploaded entries are due to be sealed.</summary>
    internal bool IsSealDue(DateTimeOffset now)
    {
        lock (_gate)
        {
            return _sent > _sealed && (_isUrgent || _bytes >= SealBytes || now - _since >= SealAge);
        }
    }

    /// <summary>Whether all of a tail's entries for this group are in sealed segments.</summary>
    internal bool Covers(LogRun run)
    {
        lock (_gate)
        {
            return run.First > _floor && run.Last <= _sealed;
        }
    }

    /// <summary>Records that entries were uploaded in a tail.</summary>
    internal void RecordSent(LogPart part, DateTimeOffset now)
    {
        lock (_gate)
        {
            if (part.Entries[^1].Id.Index > _sent)
            {
                (_sent, _sentMark) = (part.Entries[^1].Id.Index, EntryMark.Of(part.Entries[^1]));
                _bytes += part.Bytes;
                _runs++;
                _since ??= now;
            }
        }
    }

    /// <summary>
    /// Records that entries were uploaded in a sealed segment. Two loops may have sealed the same entries.
    /// </summary>
    internal void RecordSealed(LogPart part, DateTimeOffset now)
    {
        lock (_gate)
        {
            LogIndex last = part.Entries[^1].Id.Index;
            if (last <= _sealed)
            {
                return;
            }

            (_sealed, _sealedMark, _isUrgent, _runs) = (last, EntryMark.Of(part.Entries[^1]), false, 0);
            if (last >= _sent)
            {
                (_sent, _sentMark, _bytes, _since) = (last, _sealedMark, 0, null);
            }
            else
            {
                (_bytes, _since) = (Math.Max(0, _bytes - part.Bytes), now);
            }
        }
    }

    /// <summary>
    /// Resumes after the entry at which the log was compacted. Earlier entries that weren't uploaded are missing from
    /// the archive.
    /// </summary>
    internal void ResumeAfter(LogIndex start)
    {
        lock (_gate)
        {
            if (start <= _sealed)
            {
                return;
            }

            (_floor, _sealed, _sealedMark, _isUrgent) = (start, start, default, true);
            if (start >= _sent)
            {
                (_sent, _sentMark, _bytes, _since) = (start, default, 0, null);
            }
        }
    }
}
