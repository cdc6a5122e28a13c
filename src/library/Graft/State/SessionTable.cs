using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Deduplicates commands by session and sequence number, and caches their responses. The table is part of the
/// replicated state, and so is the same on every node (thesis §6.3).
/// </summary>
/// <remarks>
/// <para>
/// (S1) A sequence number changes the state at most once. A repetition gets the first response, if that is still
/// cached.
/// </para>
/// <para>
/// (S2) Everything is decided by the log. A session's age is measured by the session clock in the entries, never by a
/// node's own clock; otherwise nodes would disagree about expiry.
/// </para>
/// <para>
/// (S3) Memory is bounded. There are at most <see cref="SessionsMax"/> regular sessions (the longest idle are evicted),
/// at most <see cref="AnswersMax"/> responses per session (the lowest number is evicted), at most
/// <see cref="AnswerBytesMax"/> bytes in total after each <see cref="Prune"/>, and no response larger than
/// <see cref="AnswerMax"/> unless its log entry carries it. An evicted command is reported as "forgotten" and is not
/// applied again.
/// </para>
/// <para>
/// (S4) Nothing depends on when a response becomes available. Commands are applied in batches whose boundaries differ
/// between nodes, so the check registers a sequence number immediately, and only the response is filled in later.
/// </para>
/// <para>
/// (S5) A <see cref="SingleWrite"/> that is not in the table is executed, so single writes must be remembered until
/// they expire. They are never evicted, and at most <see cref="SinglesMax"/> are accepted.
/// </para>
/// </remarks>
internal sealed class SessionTable
{
    internal const int SessionsMax = 16_384;
    internal const int SinglesMax = 16_384;
    internal const int AnswersMax = WriteSession.SpanMax;
    internal const long AnswerBytesMax = 64 << 20;

    /// <summary>The replicated limit in effect: <see cref="AnswerBytesMax"/>, or less for a named database.</summary>
    internal long Budget { get; set; } = AnswerBytesMax;

    /// <summary>
    /// The maximum size of a cached response, in bytes. This limits the responses added between two prunes to 256 MiB.
    /// </summary>
    internal const int AnswerMax = EffectsEncoder.ResultBytesMax;

    /// <summary>The table is pruned after each entry whose index is a multiple of this value.</summary>
    internal const ulong PruneEvery = 1_024;

    // Sessions are evicted in batches, because finding the idlest requires a full scan.
    private const int DroppedAtOnce = 256;

    private const int SessionHead = 36;
    private const int AnswerHead = 21;
    private const int SessionRow = 24;
    private const int AnswerRowHead = 9;

    // Only the applier changes the table. The lock lets Peek run on another thread.
    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, Session> _sessions = [];
    private readonly SortedSet<(long Expires, ulong Id)> _byExpiry = [];
    private readonly SortedSet<(long Expires, ulong Id)> _singles = [];

    private long _answerBytes;

    /// <summary>Tracks the changed rows if the state is stored on disk.</summary>
    internal StateRows? Rows { get; set; }

    /// <summary>The current value of the session clock.</summary>
    internal long Clock { get; private set; }

    internal int Count => _sessions.Count;

    /// <summary>The total size of the cached responses. Thread-safe.</summary>
    internal long AnswerBytes => Interlocked.Read(ref _answerBytes);

    internal bool Contains(ulong id) => _sessions.ContainsKey(id);

    /// <summary>Opens a session.</summary>
    /// <param name="index">The session ID, as it is returned instead of the opening entry's index.</param>
    /// <param name="clock">The session clock in that entry.</param>
    /// <param name="lifetime">
    /// The idle timeout. Taken from the log, because a local option could differ between nodes.
    /// </param>
    internal void Open(LogIndex index, long clock, TimeSpan lifetime)
    {
        using Lock.Scope locked = _gate.EnterScope();
        Advance(clock);
        var session = new Session(index.Value, lifetime.Ticks) { LastUsed = Clock };
        _sessions.Add(session.Id, session);
        _byExpiry.Add((session.Expires, session.Id));
        Rows?.MarkChanged(new StateKey(StateRowKind.Session, session.Id));
        if (_byExpiry.Count > SessionsMax)
        {
            DropIdle();
        }
    }

    // Evict by idle time rather than by expiry. Otherwise a client that filled the table with never-expiring sessions
    // would lock everyone else out.
    private void DropIdle()
    {
        ulong[] idle =
        [
            .. _byExpiry
                .Select(row => (_sessions[row.Id].LastUsed, row.Id))
                .Order()
                .Take(DroppedAtOnce)
                .Select(static row => row.Id),
        ];
        foreach (ulong id in idle)
        {
            Drop(id);
        }
    }

    internal void Close(ulong id, long clock)
    {
        using Lock.Scope locked = _gate.EnterScope();
        Advance(clock);
        if (!SingleWrite.Is(id))
        {
            Drop(id);
        }
    }

    /// <summary>Marks a session as in use.</summary>
    /// <returns>False if the session is unknown.</returns>
    internal bool Touch(in EntryEnvelope envelope)
    {
        using Lock.Scope locked = _gate.EnterScope();
        Advance(envelope.SessionTicks);
        if (!_sessions.TryGetValue(envelope.Session, out Session? session))
        {
            return false;
        }

        if (session.IsSingle)
        {
            return true;
        }

        // The entries of a batch usually have the same clock value.
        if (session.LastUsed != Clock)
        {
            _byExpiry.Remove((session.Expires, session.Id));
            session.LastUsed = Clock;
            _byExpiry.Add((session.Expires, session.Id));
        }

        Rows?.MarkChanged(new StateKey(StateRowKind.Session, session.Id));
        Forget(session, envelope.AnsweredBelow);
        return true;
    }

    /// <summary>
    /// Checks a command's sequence number, and registers a new number with the digest of its request, if any.
    /// <see cref="Record"/> adds the response later.
    /// </summary>
    internal SessionVerdict Check(LogIndex index, in EntryEnvelope envelope, out SessionAnswer answer, ulong digest = 0)
    {
        using Lock.Scope locked = _gate.EnterScope();
        answer = default;
        if (!Touch(envelope) && !TryBeginSingle(envelope))
        {
            return SessionVerdict.Expired;
        }

        Session session = _sessions[envelope.Session];
        if (session.IsSingle && (long)envelope.Sequence != session.Expires)
        {
            // A different write with the same ID. This is practically impossible, and the write is not executed.
            return SessionVerdict.Expired;
        }

        if (session.Answers.TryGetValue(envelope.Sequence, out answer))
        {
            return VerdictOf(answer);
        }

        if ((envelope.Sequence < session.Floor && !Planted.ForgottenIsApplied) || envelope.Sequence == ulong.MaxValue)
        {
            // The maximum sequence number is rejected, because the floor could never advance past that number.
            return SessionVerdict.Forgotten;
        }

        if (Planted.FenceNotRecorded && envelope.Form == WriteForm.Fence)
        {
            return SessionVerdict.Fenced;
        }

        session.Answers.TryAdd(
            envelope.Sequence,
            new SessionAnswer(
                index,
                default,
                envelope.Form == WriteForm.Fence ? CachedResponseState.Fenced : CachedResponseState.Kept
            )
            {
                RequestDigest = digest,
            }
        );
        Rows?.MarkChanged(new StateKey(StateRowKind.Answer, session.Id, envelope.Sequence));
        if (session.Answers.Count > AnswersMax)
        {
            // The client has more writes in flight than the limit, so a retry of the oldest gets no cached response.
            Forget(session, session.Answers.Items[0].Sequence + 1);
        }

        return envelope.Form == WriteForm.Fence ? SessionVerdict.Fenced : SessionVerdict.Apply;
    }

    /// <summary>
    /// Returns the verdict that <see cref="Check"/> would give on a command now, and changes nothing. Thread-safe.
    /// </summary>
    internal SessionVerdict Peek(in EntryEnvelope envelope)
    {
        using Lock.Scope locked = _gate.EnterScope();
        long clock = Math.Max(Clock, envelope.SessionTicks);
        if (!_sessions.TryGetValue(envelope.Session, out Session? session) || session.Expires < clock)
        {
            return AcceptsSingle(envelope, clock) ? SessionVerdict.Apply : SessionVerdict.Expired;
        }

        ulong floor = session.IsSingle ? session.Floor : Math.Max(session.Floor, envelope.AnsweredBelow);
        return session.IsSingle && (long)envelope.Sequence != session.Expires ? SessionVerdict.Expired
            : envelope.Sequence < floor || envelope.Sequence == ulong.MaxValue ? SessionVerdict.Forgotten
            : session.Answers.TryGetValue(envelope.Sequence, out SessionAnswer answer) ? VerdictOf(answer)
            : SessionVerdict.Apply;
    }

    private static SessionVerdict VerdictOf(in SessionAnswer answer) =>
        answer.Fate switch
        {
            CachedResponseState.Fenced => SessionVerdict.Fenced,
            CachedResponseState.TooLarge => SessionVerdict.TooLarge,
            _ => Planted.DuplicatesApplied ? SessionVerdict.Apply : SessionVerdict.Answered,
        };

    /// <summary>
    /// Stores the response for a sequence number that <see cref="Check"/> accepted, if the number is still remembered.
    /// <paramref name="isTooLarge"/> is the log entry's decision; if null, <see cref="AnswerMax"/> decides.
    /// </summary>
    internal void Record(ulong id, ulong sequence, ReadOnlyMemory<byte> answer, bool? isTooLarge = null)
    {
        using Lock.Scope locked = _gate.EnterScope();
        if (
            _sessions.TryGetValue(id, out Session? session)
            && session.Answers.TryGetValue(sequence, out SessionAnswer cached)
        )
        {
            isTooLarge ??= answer.Length > AnswerMax;
            answer = isTooLarge.Value ? default : answer;
            CachedResponseState fate = isTooLarge.Value ? CachedResponseState.TooLarge : cached.Fate;
            session.Answers.Replace(sequence, cached with { Answer = answer, Fate = fate });
            Rows?.MarkChanged(new StateKey(StateRowKind.Answer, id, sequence));
            session.AnswerBytes += answer.Length - cached.Answer.Length;
            _answerBytes += answer.Length - cached.Answer.Length;
            if (answer.Length > AnswerMax)
            {
                DropOldLargeAnswers();
            }
        }
    }

    // Large responses get half of the budget, so that they displace each other rather than the ordinary ones.
    private void DropOldLargeAnswers()
    {
        long bytes = 0;
        IEnumerable<(ulong, ulong, int)> large =
            from session in _sessions.Values
            from each in session.Answers.Items.ToArray()
            where each.Answer.Answer.Length > AnswerMax
            orderby each.Answer.Index.Value descending
            select (session.Id, each.Sequence, each.Answer.Answer.Length);
        foreach ((ulong id, ulong sequence, int length) in large.ToArray())
        {
            bytes += length;
            if (bytes > Budget / 2)
            {
                Record(id, sequence, default, isTooLarge: true);
            }
        }
    }

    /// <summary>
    /// Evicts responses until they fit the budget. Call only after the entries selected by <see cref="PruneEvery"/>,
    /// with all responses recorded (S4).
    /// </summary>
    internal void Prune()
    {
        using Lock.Scope locked = _gate.EnterScope();
        if (_answerBytes <= Budget)
        {
            return;
        }

        foreach ((long _, ulong id) in _singles.Concat(_byExpiry))
        {
            Session session = _sessions[id];
            while (session.AnswerBytes > 0 && _answerBytes > Budget)
            {
                Forget(session, session.Answers.Items[0].Sequence + 1);
            }
        }
    }

    /// <summary>The number of bytes that <see cref="Write"/> needs.</summary>
    internal long Size
    {
        get
        {
            long size = 12;
            foreach (Session session in _sessions.Values)
            {
                size += SessionHead;
                foreach ((_, SessionAnswer answer) in session.Answers.Items)
                {
                    size += AnswerHead + answer.Size;
                }
            }

            return size;
        }
    }

    /// <summary>Serializes the table for a snapshot.</summary>
    internal void Write(Span<byte> into)
    {
        BinaryPrimitives.WriteInt64LittleEndian(into, Clock);
        BinaryPrimitives.WriteInt32LittleEndian(into[8..], _sessions.Count);
        into = into[12..];
        foreach (Session session in _sessions.Values)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(into, session.Id);
            BinaryPrimitives.WriteInt64LittleEndian(into[8..], session.LastUsed);
            BinaryPrimitives.WriteUInt64LittleEndian(into[16..], session.Floor);
            BinaryPrimitives.WriteInt64LittleEndian(into[24..], session.Lifetime);
            BinaryPrimitives.WriteInt32LittleEndian(into[32..], session.Answers.Count);
            into = into[SessionHead..];
            foreach ((ulong sequence, SessionAnswer answer) in session.Answers.Items)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(into, sequence);
                BinaryPrimitives.WriteUInt64LittleEndian(into[8..], answer.Index.Value);
                into[16] = answer.StoredFate;
                BinaryPrimitives.WriteInt32LittleEndian(into[17..], answer.Size);
                answer.Write(into[AnswerHead..]);
                into = into[(AnswerHead + answer.Size)..];
            }
        }
    }

    /// <summary>Replaces the contents with the output of <see cref="Write"/>. Never throws.</summary>
    /// <returns>False if the bytes are not a valid table, in which case the table is left empty.</returns>
    internal bool TryRead(ReadOnlySpan<byte> bytes)
    {
        using Lock.Scope locked = _gate.EnterScope();
        Clear();
        if (bytes.Length < 12)
        {
            return false;
        }

        Clock = BinaryPrimitives.ReadInt64LittleEndian(bytes);
        int count = BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]);
        bytes = bytes[12..];
        for (int i = 0; i < count; i++)
        {
            if (!TryReadSession(ref bytes))
            {
                Clear();
                return false;
            }
        }

        if (bytes.IsEmpty && count >= 0)
        {
            return true;
        }

        Clear();
        return false;
    }

    private bool TryReadSession(ref ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < SessionHead)
        {
            return false;
        }

        var session = new Session(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[24..])
        )
        {
            LastUsed = Planted.SessionsYoungAfterSnapshot ? Clock : BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            Floor = BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
        };
        int answers = BinaryPrimitives.ReadInt32LittleEndian(bytes[32..]);
        if (session.Lifetime < 0)
        {
            return false;
        }

        bytes = bytes[SessionHead..];
        for (int i = 0; i < answers; i++)
        {
            int length = bytes.Length < AnswerHead ? -1 : BinaryPrimitives.ReadInt32LittleEndian(bytes[17..]);
            if (length < 0 || length > bytes.Length - AnswerHead)
            {
                return false;
            }

            var index = new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]));
            if (
                !SessionAnswer.TryRead(index, bytes[16], bytes.Slice(AnswerHead, length), out SessionAnswer answer)
                || !session.Answers.TryAdd(BinaryPrimitives.ReadUInt64LittleEndian(bytes), answer)
            )
            {
                return false;
            }

            session.AnswerBytes += answer.Answer.Length;
            bytes = bytes[(AnswerHead + length)..];
        }

        _answerBytes += session.AnswerBytes;
        return answers >= 0
            && _sessions.TryAdd(session.Id, session)
            && OrderOf(session).Add((session.Expires, session.Id));
    }

    /// <summary>Resumes the session clock from the value that an earlier process stored.</summary>
    internal void Begin(long clock) => Clock = clock;

    /// <summary>Marks every row as changed.</summary>
    internal void MarkAllChanged(StateRows rows)
    {
        foreach (Session session in _sessions.Values)
        {
            rows.MarkChanged(new StateKey(StateRowKind.Session, session.Id));
            foreach ((ulong sequence, _) in session.Answers.Items)
            {
                rows.MarkChanged(new StateKey(StateRowKind.Answer, session.Id, sequence));
            }
        }
    }

    /// <summary>Returns a row's current value, or null if the row doesn't exist.</summary>
    internal ReadOnlyMemory<byte>? RowOf(StateKey key)
    {
        if (!_sessions.TryGetValue(key.Owner, out Session? session))
        {
            return null;
        }

        if (key.Kind == StateRowKind.Session)
        {
            byte[] row = new byte[SessionRow];
            BinaryPrimitives.WriteInt64LittleEndian(row, session.LastUsed);
            BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(8), session.Floor);
            BinaryPrimitives.WriteInt64LittleEndian(row.AsSpan(16), session.Lifetime);
            return row;
        }

        if (!session.Answers.TryGetValue(key.Number, out SessionAnswer answer))
        {
            return null;
        }

        byte[] bytes = new byte[AnswerRowHead + answer.Size];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, answer.Index.Value);
        bytes[8] = answer.StoredFate;
        answer.Write(bytes.AsSpan(AnswerRowHead));
        return bytes;
    }

    /// <summary>
    /// Loads a row produced by <see cref="RowOf"/>. A session must be loaded before its responses. Never throws.
    /// </summary>
    internal bool TryReadRow(StateKey key, ReadOnlyMemory<byte> row)
    {
        using Lock.Scope locked = _gate.EnterScope();
        ReadOnlySpan<byte> bytes = row.Span;
        if (key.Kind == StateRowKind.Session)
        {
            if (bytes.Length != SessionRow)
            {
                return false;
            }

            var opened = new Session(key.Owner, BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]))
            {
                LastUsed = BinaryPrimitives.ReadInt64LittleEndian(bytes),
                Floor = BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
            };
            return opened.Lifetime >= 0
                && _sessions.TryAdd(opened.Id, opened)
                && OrderOf(opened).Add((opened.Expires, opened.Id));
        }

        if (bytes.Length < AnswerRowHead || !_sessions.TryGetValue(key.Owner, out Session? session))
        {
            return false;
        }

        var index = new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        if (!SessionAnswer.TryRead(index, bytes[8], bytes[AnswerRowHead..], out SessionAnswer answer))
        {
            return false;
        }

        session.AnswerBytes += answer.Answer.Length;
        _answerBytes += answer.Answer.Length;
        return session.Answers.TryAdd(key.Number, answer);
    }

    internal void Clear()
    {
        _sessions.Clear();
        _byExpiry.Clear();
        _singles.Clear();
        (Clock, _answerBytes) = (0, 0);
    }

    // The table has one monotonic clock, advanced only by entries. Otherwise a leader whose clock lags the previous
    // leader's could make one node expire a session that another keeps (known bug I05 in docs/internals/museum.md).
    private void Advance(long clock)
    {
        Clock = Math.Max(Clock, clock);
        foreach (
            SortedSet<(long Expires, ulong Id)> order in (ReadOnlySpan<SortedSet<(long, ulong)>>)[_byExpiry, _singles]
        )
        {
            while (order.Count > 0 && order.Min.Expires < Clock)
            {
                Drop(order.Min.Id);
            }
        }
    }

    private SortedSet<(long Expires, ulong Id)> OrderOf(Session session) => session.IsSingle ? _singles : _byExpiry;

    // Reject an expired single write, which may already have been executed and forgotten.
    private bool AcceptsSingle(in EntryEnvelope envelope, long clock)
    {
        long until = unchecked((long)envelope.Sequence);
        return SingleWrite.Is(envelope.Session)
            && until >= clock
            && until - clock <= SingleWrite.LifetimeMax.Ticks
            && (_singles.Count < SinglesMax || _singles.Min.Expires < clock);
    }

    private bool TryBeginSingle(in EntryEnvelope envelope)
    {
        if (!AcceptsSingle(envelope, Clock))
        {
            return false;
        }

        var session = new Session(envelope.Session, lifetime: 0) { LastUsed = (long)envelope.Sequence };
        _sessions.Add(session.Id, session);
        _singles.Add((session.Expires, session.Id));
        Rows?.MarkChanged(new StateKey(StateRowKind.Session, session.Id));
        return true;
    }

    private void Drop(ulong id)
    {
        if (_sessions.Remove(id, out Session? session))
        {
            _answerBytes -= session.AnswerBytes;
            OrderOf(session).Remove((session.Expires, session.Id));
            Rows?.MarkChanged(new StateKey(StateRowKind.Session, id));
            foreach ((ulong sequence, _) in session.Answers.Items)
            {
                Rows?.MarkChanged(new StateKey(StateRowKind.Answer, id, sequence));
            }
        }
    }

    private void Forget(Session session, ulong below)
    {
        if (below <= session.Floor)
        {
            return;
        }

        session.Floor = below;
        Rows?.MarkChanged(new StateKey(StateRowKind.Session, session.Id));
        while (session.Answers.Items is [var (lowest, answer), ..] && lowest < below)
        {
            session.Answers.RemoveFirst();
            Rows?.MarkChanged(new StateKey(StateRowKind.Answer, session.Id, lowest));
            session.AnswerBytes -= answer.Answer.Length;
            _answerBytes -= answer.Answer.Length;
        }
    }
}
