using Graft.Consensus;

namespace Graft;

/// <summary>
/// Keeps commands out of the log that a member couldn't read (docs/internals/node.md, V4 and V5). Every member records
/// its <see cref="CommandContract"/>, and the leader checks commands against those that differ from its own.
/// </summary>
internal sealed class MemberContracts(
    GroupServices services,
    GroupId group,
    RaftCore core,
    ApplyPipeline apply,
    Applier applier,
    WriteIntake intake
)
{
    private static readonly TimeSpan RecordTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BackoffMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(30);

    private readonly CommandContract? _own = applier.Contract;
    private readonly NodeId _self = core.Id;

    // The contracts that commands are checked against, and what they were derived from. Owned by the group's turn.
    private (CommandContract Contract, NodeId[] Members)[] _readers = [];
    private (ContractTable? Table, Membership? Members) _source;

    // The last record that this node appended as the leader. Owned by the group's turn.
    private EntryId _appended;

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

    /// <summary>Whether readiness must wait for <see cref="RecordAsync"/>. Thread-safe.</summary>
    internal bool IsPending(GroupView view) => _refusal is null && IsOutdated(view);

    /// <summary>Whether <see cref="RecordAsync"/> is necessary and may succeed. Thread-safe.</summary>
    internal bool IsDue(GroupView view, LogIndex processed) =>
        IsOutdated(view)
        && (_refusal is not { } refusal || services.Clock.Now >= refusal.At + refusal.Backoff)
        && view.Leader is not null
        && view.IsMembershipApplied
        && processed.Value >= Volatile.Read(ref _recordedAt)
        && !intake.LacksVoters;

    /// <summary>Tries to record this node's contract. Thread-safe.</summary>
    internal async Task RecordAsync(CancellationToken cancellationToken)
    {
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
                    group,
                    $"The description of the command types has {_own!.Encoded.Length} bytes and can't be recorded, so "
                        + "the leader can't tell which commands this node can read. Raise CommandBytesMax."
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
    }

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
            throw Reject($"{rejected.Message} The application on {_self} {reason}.");
        }
    }

    /// <summary>Returns the rejection, or null if the leader may append the write.</summary>
    internal RejectedException? Validate(PendingWrite write, Instant now) =>
        write.Form == ContractCommand.Form ? ValidateRecord(write)
        : write.Form == WriteForm.Command && _own is not null ? ValidateCommand(write.Command.Span, now)
        : null;

    /// <summary>Whether the applied log lacks this node's current contract. Thread-safe.</summary>
    /// <remarks>Never final, because a delayed record of the previous process may replace the current one.</remarks>
    internal bool IsOutdated(GroupView view) =>
        _own is not null
        && view is { IsWitness: false, Halted: null, Removed: null }
        && view.Membership.Contains(_self)
        && (
            applier.State.Contracts.Find(_self) is not { } recorded
            || (
                !recorded.AsSpan().SequenceEqual(_own.Encoded)
                && !(Planted.ContractNeverShrinks && recorded.Length > _own.Encoded.Length)
            )
        );

    // These rejections may persist for a long time, and must not keep the node from becoming ready.
    private static bool IsLasting(RejectReason reason) =>
        reason
            is RejectReason.MembersRefused
                or RejectReason.Malformed
                or RejectReason.TooLarge
                or RejectReason.DiskFull;

    private RejectedException? ValidateRecord(PendingWrite write) =>
        _own is not null
        && ContractCommand.TryRead(write.Command.Span) is { } record
        && core.Membership.Contains(record.Node)
            ? null
            : new RejectedException(
                RejectReason.MembersRefused,
                $"{group} records the command contracts only of its members."
            );

    private RejectedException? ValidateCommand(ReadOnlySpan<byte> command, Instant now)
    {
        ContractTable table = applier.State.Contracts;
        if (table != _source.Table || !ReferenceEquals(core.Membership, _source.Members))
        {
            (_readers, _source) = (ListReaders(table), (table, core.Membership));
        }

        foreach ((CommandContract contract, NodeId[] members) in _readers)
        {
            if (contract.FindUnreadable(command) is { } reason)
            {
                return Reject(members, reason, now);
            }
        }

        return null;
    }

    private (CommandContract Contract, NodeId[] Members)[] ListReaders(ContractTable table)
    {
        List<(CommandContract Contract, NodeId[] Members)> readers = [(_own!, [_self])];
        foreach (Member member in core.Membership.Members)
        {
            if (member.Id == _self || member.IsWitness || table.Find(member.Id) is not { } recorded)
            {
                continue;
            }

            int same = readers.FindIndex(each => each.Contract.Encoded.AsSpan().SequenceEqual(recorded));
            if (same >= 0)
            {
                readers[same] = (readers[same].Contract, [.. readers[same].Members, member.Id]);
            }
            else if (CommandContract.TryRead(recorded) is { } contract)
            {
                readers.Add((contract, [member.Id]));
            }
        }

        // If all members have one contract, the node that serialized or admitted the command has read it for them all.
        // Otherwise our own contract counts too, because a command may have arrived before this node was elected.
        return readers.Count > 1 ? [.. readers] : [];
    }

    private RejectedException Reject(NodeId[] members, string reason, Instant now)
    {
        string text =
            $"The command was rejected, because the application on {string.Join(" and ", members)} {reason}, and "
            + "would halt. Send such commands only once all members run a release that can read them.";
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
