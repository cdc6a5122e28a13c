using Graft.Consensus;

namespace Graft.Archive;

/// <summary>How far the log of a group has come into the archive, as its leader knows. Any thread.</summary>
/// <remarks>
/// Entries are sent in tails first, and later again in sealed pieces. Of those that are sealed all is done.
/// </remarks>
internal sealed class GroupProgress
{
    /// <summary>So many bytes of payloads are sealed at a time.</summary>
    internal const int SealBytes = 16 << 20;

    /// <summary>Fewer wait for so long.</summary>
    internal static readonly TimeSpan SealAge = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();

    // Behind this one all that was sealed was sealed without a gap.
    private LogIndex _floor;
    private LogIndex _sealed;
    private LogIndex _sent;
    private EntryMark _sealedMark;
    private EntryMark _sentMark;
    private long _bytes;
    private DateTimeOffset? _since;
    private bool _isUrgent;

    /// <param name="through">What is sealed already, or can't be sent any more.</param>
    /// <param name="mark">What tells that entry from others.</param>
    /// <param name="isUrgent">
    /// Entries before are missing. Others learn of that from the next sealed piece, and send a base.
    /// </param>
    internal GroupProgress(LogIndex through, EntryMark mark, bool isUrgent) =>
        (_floor, _sealed, _sent, _sealedMark, _sentMark, _isUrgent) = (through, through, through, mark, mark, isUrgent);

    /// <summary>What is sent next, and the entry before it.</summary>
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

    /// <summary>What is sealed next, the entry before it, and the last that was sent.</summary>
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

    /// <summary>Whether nothing that was sent waits to be sealed.</summary>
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

    /// <summary>Whether a piece was sealed since this began, or went on behind a gap.</summary>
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

    /// <summary>Whether it's time to seal what was sent.</summary>
    internal bool IsSealDue(DateTimeOffset now)
    {
        lock (_gate)
        {
            return _sent > _sealed && (_isUrgent || _bytes >= SealBytes || now - _since >= SealAge);
        }
    }

    /// <summary>Whether all of a tail's entries of this group are in sealed pieces.</summary>
    internal bool Covers(LogRun run)
    {
        lock (_gate)
        {
            return run.First > _floor && run.Last <= _sealed;
        }
    }

    /// <summary>Entries are in the archive in a tail.</summary>
    internal void NoteSent(LogPart part, DateTimeOffset now)
    {
        lock (_gate)
        {
            if (part.Entries[^1].Id.Index > _sent)
            {
                (_sent, _sentMark) = (part.Entries[^1].Id.Index, EntryMark.Of(part.Entries[^1]));
                _bytes += part.Bytes;
                _since ??= now;
            }
        }
    }

    /// <summary>Entries are in the archive in a sealed piece. Two loops may have sealed the same.</summary>
    internal void NoteSealed(LogPart part, DateTimeOffset now)
    {
        lock (_gate)
        {
            LogIndex last = part.Entries[^1].Id.Index;
            if (last <= _sealed)
            {
                return;
            }

            (_sealed, _sealedMark, _isUrgent) = (last, EntryMark.Of(part.Entries[^1]), false);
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

    /// <summary>The log begins only behind an entry. What wasn't sent before is missing.</summary>
    internal void GoOnBehind(LogIndex start)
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
