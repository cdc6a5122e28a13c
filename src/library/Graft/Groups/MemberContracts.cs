using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Keeps commands out of the log that the members wouldn't read alike (docs/internals/node.md, V4 to V7). Every member
/// records its <see cref="CommandContract"/>, and the leader checks commands if the contracts differ.
/// </summary>
internal sealed class MemberContracts(
    GroupServices services,
    GroupSettings settings,
    RaftCore core,
    ApplyPipeline apply,
    Applier applier,
    WriteIntake intake,
    PublishedView published
)
{
    private const string Remedy = "Send such commands only once all members run a release that reads them alike.";

    private static readonly TimeSpan RecordTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BackoffMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(30);

    // Longer than the interval at which release 0.6.0 checks for groups that lack its contract.
    private static readonly TimeSpan FirstRecordsTimeout = TimeSpan.FromSeconds(3);

    private readonly CommandContract? _own = applier.Contract;
    private readonly NodeId _self = core.Id;

    // The contracts that commands are checked against, and what they were derived from. Owned by the group's turn.
    private CommandReaders? _readers;
    private (ContractTable? Table, Membership? Members) _source;

    // The last record that this node appended as the leader. Owned by the group's turn.
    private EntryId _appended;

    // The state of commands that wait for records. Owned by the group's turn.
    private (Term Term, Instant Until) _leaderRecordPending;
    private Instant _firstRecordsUntil = Instant.Never;
    private Term _urgentRecordTerm;
    private bool _isRecordAwaited;

    private volatile bool _isRecording;

    // The last refusal of this node's record, if any.
    private volatile Refusal? _refusal;
    private ulong _recordedAt;

    /// <summary>Whether this leader's log may contain a contract that it hasn't applied yet.</summary>
    internal bool HoldsWrites =>
        _own is not null
        && apply.Applied < core.Log.Last.Index
        && (
            apply.Applied < core.Log.Base.Index
            || core.Log.TermAt(apply.Applied) != core.Term
            || (apply.Applied < _appended.Index && _appended.Term == core.Term)
        );

    // A contract that doesn't fit into an entry still ends the use of the previous leader's.
    private byte[] LeaderRecord => _own!.Encoded.Length <= settings.ContractBytesMax ? _own.Encoded : [];

    private CommandReaders Readers
    {
        get
        {
            ContractTable table = applier.State.Contracts;
            if (_readers is null || table != _source.Table || !ReferenceEquals(core.Membership, _source.Members))
            {
                (_readers, _source) = (ListReaders(table), (table, core.Membership));
            }

            return _readers;
        }
    }

    /// <summary>Whether readiness must wait for <see cref="RecordAsync"/>. Thread-safe.</summary>
    internal bool IsPending(GroupView view) => _refusal is null && IsOutdated(view);

    /// <summary>Whether <see cref="RecordAsync"/> is necessary and may succeed. Thread-safe.</summary>
    internal bool IsDue(GroupView view, LogIndex processed) =>
        !_isRecording
        && IsOutdated(view)
        && (_refusal is not { } refusal || services.Clock.Now >= refusal.At + refusal.Backoff)
        && view.Leader is not null
        && view.IsMembershipApplied
        && processed.Value >= Volatile.Read(ref _recordedAt)
        && !intake.LacksVoters;

    /// <summary>Tries to record this node's contract. Thread-safe.</summary>
    internal async Task RecordAsync(CancellationToken cancellationToken)
    {
        _isRecording = true;
        try
        {
            WriteResult written = await intake.WriteAsync(
                ContractCommand.Form,
                new ContractCommand(_self, _own!.Encoded).Encode(),
                new WriteOptions { Timeout = RecordTimeout },
                cancellationToken
            );
            Volatile.Write(ref _recordedAt, written.Index.Value);
        }
        catch (RejectedException rejected) when (IsLasting(rejected.Reason))
        {
            if (_refusal is null && rejected.Reason == RejectReason.TooLarge)
            {
                services.Failure.ReportNotice(
                    settings.Group,
                    $"The description of the command types has {_own!.Encoded.Length} bytes and can't be recorded, so "
                        + "the leader can't tell which commands this node can read. "
                        + "Raise SegmentBytes and LogCacheBytes."
                );
            }

            long doubled = 2 * (_refusal?.Backoff.Ticks ?? 0);
            var backoff = new TimeSpan(Math.Clamp(doubled, BackoffMin.Ticks, BackoffMax.Ticks));
            _refusal = new Refusal(services.Clock.Now, backoff);
        }
        catch (GraftException)
        {
            // Safe to ignore: the record is still due.
        }
        finally
        {
            _isRecording = false;
        }
    }

    /// <summary>
    /// Starts <see cref="RecordAsync"/> once per term if the group is new or a command is waiting. Other records and
    /// retries are left to the node's maintenance, which limits how many groups write at once.
    /// </summary>
    internal void RecordIfUrgent(bool hasReplayed)
    {
        if (
            _own is not null
            && _urgentRecordTerm != core.Term
            && (_isRecordAwaited || applier.State.Contracts.Find(_self) is null)
            && hasReplayed
            && IsDue(published.Now, published.Processed)
        )
        {
            (_urgentRecordTerm, _isRecordAwaited, _isRecording) = (core.Term, false, true);
            services.Scheduler.Start(() => _ = RecordAsync(CancellationToken.None));
        }
    }

    /// <summary>Returns a member's contract if this node has the given one. Thread-safe.</summary>
    internal byte[]? FindRecorded(NodeId member, CommandContract own) =>
        _own?.IsEncodedAs(own.Encoded) == true ? applier.State.Contracts.Find(member) : null;

    /// <summary>
    /// Returns whether this leader's commands must wait for records, and submits the leader's own if it is missing.
    /// Call only if <see cref="HoldsWrites"/> is false.
    /// </summary>
    internal bool DelaysCommands(Instant now)
    {
        if (_own is null)
        {
            return false;
        }

        if (!LacksLeaderRecord())
        {
            return AwaitsFirstRecords(now);
        }

        if (_leaderRecordPending.Term != core.Term || now >= _leaderRecordPending.Until)
        {
            _leaderRecordPending = (core.Term, now + RecordTimeout);
            var options = new WriteOptions
            {
                IsLocalOnly = true,
                IsNeverHeld = true,
                Timeout = RecordTimeout,
            };
            intake.Submit(ContractCommand.LeaderForm, LeaderRecord, options);
        }

        return true;
    }

    /// <summary>Whether a command must wait, because the leader doesn't know yet what this node means by it.</summary>
    internal bool DelaysForwarding(PendingWrite write)
    {
        bool mustWait = IsOwnCommand(write) && IsPending(published.Now);
        _isRecordAwaited |= mustWait;
        return mustWait;
    }

    /// <summary>
    /// Returns the contract to forward with a command whose writer has no record, such as a witness. Thread-safe.
    /// </summary>
    internal byte[]? FindWriterContract(PendingWrite write, NodeId leader)
    {
        byte[]? contract =
            IsOwnCommand(write) && !_own!.IsEncodedAs(applier.State.Contracts.Find(_self))
                ? LeaderRecord
                : write.Options.WriterContract;
        return contract is [_, ..] && services.Peers.Supports(leader, WireFeatures.CommandHistory) == true
            ? contract
            : null;
    }

    /// <summary>Rejects a command of this node if the node's types don't match the stored commands.</summary>
    internal RejectedException? ValidateOwn(PendingWrite write) =>
        apply.Halted is { InnerException: UnknownCommandException } halted && IsOwnCommand(write)
            ? new RejectedException(RejectReason.ApplyHalted, halted.Message)
            : null;

    internal void OnAppended(EntryId record) => _appended = record;

    /// <summary>Calls <see cref="WriteIntake.Admit"/>, and names this node if its contract is the cause.</summary>
    /// <remarks>Thread-safe.</remarks>
    internal ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command)
    {
        try
        {
            return intake.Admit(command);
        }
        catch (RejectedException rejected) when (_own?.FindUnreadable(command.Span) is { } reason)
        {
            throw Reject($"{rejected.Message} The application on {_self} {reason}. {Remedy}");
        }
    }

    /// <summary>Returns the rejection, or null if the leader may append the write.</summary>
    internal RejectedException? Validate(PendingWrite write, Instant now) =>
        write.Form == ContractCommand.Form ? ValidateRecord(write)
        : write.Form == ContractCommand.LeaderForm ? ValidateLeaderRecord()
        : write.Form == WriteForm.Command && _own is not null ? ValidateCommand(write, now)
        : null;

    /// <summary>Whether the applied log lacks this node's current contract. Thread-safe.</summary>
    /// <remarks>Never final, because a delayed record of the previous process may replace the current one.</remarks>
    internal bool IsOutdated(GroupView view) =>
        _own is not null
        && view is { IsWitness: false, Halted: null, Removed: null }
        && view.Membership.Contains(_self)
        && (
            applier.State.Contracts.Find(_self) is not { } recorded
            || (!_own.IsEncodedAs(recorded) && !(Planted.ContractNeverShrinks && recorded.Length > _own.Encoded.Length))
        );

    // These rejections may persist for a long time, and must not keep the node from becoming ready.
    private static bool IsLasting(RejectReason reason) =>
        reason
            is RejectReason.MembersRefused
                or RejectReason.Malformed
                or RejectReason.TooLarge
                or RejectReason.DiskFull;

    private bool IsOwnCommand(PendingWrite write) =>
        _own is not null && write is { Form: WriteForm.Command, NeedsValidation: false, Hops: 0 };

    // A member that has no record yet is taken to have the types that it has in another group with our types.
    private CommandReaders ListReaders(ContractTable table)
    {
        var readers = new CommandReaders(_self, _own!);
        foreach (Member member in core.Membership.Members)
        {
            if (member.Id != _self && !member.IsWitness)
            {
                readers.Add(member, table.Find(member.Id) ?? services.FindContract?.Invoke(member.Id, _own!));
            }
        }

        return readers;
    }

    private RejectedException? ValidateRecord(PendingWrite write) =>
        _own is not null
        && ContractCommand.TryRead(write.Command.Span) is { } record
        && core.Membership.Contains(record.Node)
            ? null
            : new RejectedException(
                RejectReason.MembersRefused,
                $"{settings.Group} records the command contracts only of its members."
            );

    private RejectedException? ValidateLeaderRecord() =>
        MayKeepHistory()
            ? null
            : new RejectedException(
                RejectReason.MembersRefused,
                $"A member of {settings.Group} runs a release of Graft that can't read the command history."
            );

    // Witnesses count too, because they load snapshots.
    private bool MayKeepHistory()
    {
        foreach (Member member in applier.State.History.LeaderContract is null ? core.Membership.Members : [])
        {
            if (member.Id != _self && services.Peers.Supports(member.Id, WireFeatures.CommandHistory) != true)
            {
                return false;
            }
        }

        return true;
    }

    private bool LacksLeaderRecord()
    {
        byte[]? recorded = applier.State.History.LeaderContract;
        return recorded is null ? MayKeepHistory() : recorded != LeaderRecord && !recorded.SequenceEqual(LeaderRecord);
    }

    // A member that runs is about to record its contract. The wait is limited, in case the member can't.
    private bool AwaitsFirstRecords(Instant now)
    {
        if (applier.State.History.HasCommands || now >= _firstRecordsUntil)
        {
            return false;
        }

        foreach (NodeId member in Readers.Unknown)
        {
            if (!IsDown(member, now))
            {
                _firstRecordsUntil = Instant.Earlier(_firstRecordsUntil, now + FirstRecordsTimeout);
                return true;
            }
        }

        return false;
    }

    private RejectedException? ValidateCommand(PendingWrite write, Instant now) =>
        Readers.FindConflict(write.Command.Span, write.Options.WriterContract) is (NodeId[] members, string reason)
            ? Reject(members, reason, now)
            : null;

    private RejectedException Reject(NodeId[] members, string reason, Instant now)
    {
        string text =
            $"The command was rejected, because the application on {string.Join(" and ", members)} {reason}. {Remedy}";
        foreach (NodeId member in members)
        {
            if (member != _self && IsDown(member, now))
            {
                text += $" {member} is down. If it won't return, run 'graft member remove {member}'.";
            }
        }

        return Reject(text);
    }

    private RejectedException Reject(string text) => new(RejectReason.Malformed, services.Names?.In(text) ?? text);

    private bool IsDown(NodeId member, Instant now) =>
        services.Peers.IncarnationOf(member) == Incarnation.Unknown
        || services.Peers.HeardAt(member) + SilenceMax < now;

    private sealed record Refusal(Instant At, TimeSpan Backoff);
}
