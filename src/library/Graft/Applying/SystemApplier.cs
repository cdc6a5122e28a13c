using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Applies the entries that change only the <see cref="SystemState"/>, and reports the changes to the host. These
/// entries concern sessions, addresses, groups, skips and state machine versions (docs/internals/node.md, V1 to V3).
/// </summary>
/// <remarks>The <see cref="Applier"/> orders the calls and commits.</remarks>
internal sealed class SystemApplier
{
    // A node keeps the cached responses of all its databases in memory. Half of this limit must hold the largest
    // retained result, which has 2 MiB of temporary tables that may be the only copy of deleted rows.
    private const long NamedAnswerBytesMax = 8 << 20;

    private readonly MachineContext _context;
    private readonly IStateMachine _machine;
    private readonly IApplierHost _host;
    private readonly ApplyProgress _progress;
    private readonly HashSet<LogIndex> _toSkip = [];

    internal SystemApplier(MachineContext context, IStateMachine machine, IApplierHost host, ApplyProgress progress)
    {
        (_context, _machine, _host, _progress) = (context, machine, host, progress);
        State = CreateState();
        Rows = machine is IDiskStateMachine ? new StateRows(State, context) : null;
    }

    internal SystemState State { get; private set; }

    /// <inheritdoc cref="IContractSource.Contract"/>
    internal CommandContract? Contract => (_machine as IContractSource)?.Contract;

    /// <summary>The rows that store the system state, or null if the state is in memory.</summary>
    internal StateRows? Rows { get; private set; }

    /// <summary>
    /// The marker file that records replica divergence across restarts. Null if divergence is not persisted.
    /// </summary>
    internal DivergenceMarker? Divergence { get; set; }

    /// <summary>Completes the opening of an on-disk state, once <see cref="Rows"/> has been loaded.</summary>
    internal void EndOpen()
    {
        State.Sessions.Rows = Rows;
        AcceptVersion();
        ReportRows();
    }

    /// <summary>Reads the system state from the start of a snapshot's content.</summary>
    internal void Restore(RestoreRequest restore)
    {
        NodeId[] records =
        [
            .. State
                .Addresses.Addresses.Where(static row =>
                    row.Value == PeerRow.Text
                    || PendingEdit.TryParse(row.Value) is not null
                    || ListingRow.TryParse(row.Value) is not null
                )
                .Select(static row => row.Key),
        ];

        // A witness applies no commands, so its types don't matter.
        State.History.Own = restore.IsWithoutMachine ? null : Contract;
        State.Restore(restore.Content);
        foreach (NodeId erased in records.Except(State.Addresses.Addresses.Keys))
        {
            ReportAddress(restore.Last.Index, erased, "");
        }

        // A witness runs no state machine, so it needs no particular version.
        State.MachineVersion = restore.IsWithoutMachine ? 0 : State.MachineVersion;
        AcceptVersion();
        State.History.Verify();
    }

    /// <summary>Replaces the state with an empty one for a rebuild.</summary>
    /// <param name="isRepair">Whether the files of an on-disk state are replaced too.</param>
    internal void Reset(bool isRepair)
    {
        SkippedEntrySet skips = State.Skips;
        State = CreateState();
        if (isRepair)
        {
            // An earlier process may have skipped entries that follow the snapshot.
            _toSkip.UnionWith(skips.Entries);
            State.Sessions.Rows = Rows = new StateRows(State, _context);
        }
    }

    /// <summary>Applies an entry of any form but <see cref="WriteForm.Command"/>.</summary>
    internal EntryOutcome Apply(EntryId entry, in EntryEnvelope envelope, ReadOnlySpan<byte> command)
    {
        var outcome = new EntryOutcome(entry, RejectReason.None, entry.Index, default);
        switch (envelope.Form)
        {
            case WriteForm.OpenSession:
                outcome = envelope.BindsSession ? outcome with { Index = Bind(entry, envelope.Sequence) } : outcome;
                State.Sessions.Open(outcome.Index, envelope.SessionTicks, LifetimeIn(command));
                break;
            case WriteForm.CloseSession:
                State.Sessions.Close(envelope.Session, envelope.SessionTicks);
                break;
            case WriteForm.KeepAlive:
                outcome = State.Sessions.Touch(envelope)
                    ? outcome
                    : outcome with
                    {
                        Refusal = RejectReason.SessionExpired,
                    };
                break;
            case WriteForm.Fence:
                // This entry settles the outcome of the sequence number. No write still in flight can change that
                // outcome.
                outcome =
                    envelope.Session == 0
                        ? outcome with
                        {
                            Refusal = RejectReason.Fenced,
                        }
                        : SessionOutcome.Of(
                            entry,
                            State.Sessions.Check(entry.Index, envelope, out SessionAnswer fenced),
                            fenced
                        );
                break;
            case VersionCommand.Form:
                Activate(VersionCommand.TryRead(command)?.Version ?? 0);
                break;
            case WriteForm.CompareStates:
                break;
            case WriteForm.SkipEntry:
                if (SkipCommand.TryRead(command, out LogIndex skipped) && skipped < entry.Index)
                {
                    ReportSkip(entry.Index, skipped);
                }
                else
                {
                    outcome = outcome with { Refusal = RejectReason.Malformed };
                }

                break;
            case WriteForm.ReportDigest:
                if (!DigestReport.TryRead(command, out DigestReport report))
                {
                    outcome = outcome with { Refusal = RejectReason.Malformed };
                }
                else if (_progress.IsNew(entry.Index))
                {
                    _host.DigestReported(report);
                }

                break;
            case WriteForm.CreateGroup:
                if (
                    _context.Group == GroupRegistry.First
                    && State.Groups.TryRecord(command, out GroupId group, out Membership? members)
                )
                {
                    Rows?.MarkChanged(new StateKey(StateRowKind.Group, group.Value));
                    _host.GroupCreated(group, members, entry.Index);
                    outcome = members.Members.IsEmpty ? outcome with { Refusal = RejectReason.NoSuchGroup } : outcome;
                }
                else
                {
                    outcome = outcome with { Refusal = RejectReason.Malformed };
                }

                break;
            case WriteForm.DeleteGroup:
                if (_context.Group == GroupRegistry.First && State.Groups.TryDelete(command, out GroupId deleted))
                {
                    Rows?.MarkChanged(new StateKey(StateRowKind.Group, deleted.Value));
                    _host.GroupCreated(deleted, Membership.Empty, entry.Index);
                }
                else
                {
                    outcome = outcome with { Refusal = RejectReason.NoSuchGroup };
                }

                break;
            case NameCommand.Form:
                return ChangeNames(outcome, envelope.WallTicks, command);
            case ContractCommand.Form when ContractCommand.TryRead(command) is { } record:
                // The snapshot format with contracts implies bound sessions.
                StartBinding();
                State.Contracts = State.Contracts.With(record.Node, record.Contract);
                VerifyHistory();
                break;
            case ContractCommand.LeaderForm:
                StartBinding();
                State.History.Follow(command.ToArray());
                VerifyHistory();
                break;
            case ContractCommand.Form:
                return outcome with { Refusal = RejectReason.Malformed };
            default:
                if (State.Addresses.TryRecord(command, out NodeId node, out string address))
                {
                    Rows?.MarkChanged(new StateKey(StateRowKind.Address, node.Value));
                    ReportAddress(entry.Index, node, address);

                    // A removed member's address is erased.
                    State.Contracts = address.Length == 0 ? State.Contracts.Without(node) : State.Contracts;
                }
                else
                {
                    outcome = outcome with { Refusal = RejectReason.Malformed };
                }

                break;
        }

        return outcome;
    }

    /// <summary>Adds commands to the history, before the state machine applies them.</summary>
    /// <returns>The failure at the first command that this node would give another meaning, or null.</returns>
    internal CommandFailedException? Record(CommandBatch batch)
    {
        for (int i = 0; State.History.LeaderContract is not null && i < batch.Count; i++)
        {
            try
            {
                if (State.History.Add(batch[i].Span))
                {
                    VerifyHistory();
                }
            }
            catch (UnknownCommandException conflict)
            {
                return new CommandFailedException(i, conflict);
            }
        }

        return null;
    }

    /// <summary>Records that an entry must be skipped whenever it is reached, also by a rebuild.</summary>
    internal void PlanSkip(LogIndex entry) => _toSkip.Add(entry);

    internal bool MustSkip(LogIndex entry) => _toSkip.Count > 0 && _toSkip.Contains(entry);

    /// <summary>
    /// Turns a command into a fence, so that the session records the sequence number as never executed.
    /// </summary>
    internal EntryEnvelope Skip(in StoredEntry entry, in EntryEnvelope envelope)
    {
        if (envelope.Body != EntryBody.Command)
        {
            // Both a part and a final entry begin with the execution's ID.
            State.Executions.Skip(ExecutionIdCodec.Read(envelope.BodyOf(entry.Payload).Span));
        }

        MarkSkipped(entry.Id.Index);
        _host.EntrySkipped(entry.Id.Index);
        return envelope with { Form = WriteForm.Fence, Body = EntryBody.Command };
    }

    internal void MarkSkipped(LogIndex index)
    {
        State.Skips.Add(index);
        Rows?.MarkChanged(new StateKey(StateRowKind.Skip, index.Value));
    }

    /// <summary>Reports all addresses, skipped entries and groups to the host.</summary>
    internal void ReportRows()
    {
        foreach ((NodeId node, string address) in State.Addresses.Addresses)
        {
            _host.AddressChanged(node, address);
        }

        foreach (LogIndex entry in State.Skips.Entries)
        {
            _host.EntrySkipped(entry);
        }

        foreach ((GroupId group, Membership members) in State.Groups.Groups)
        {
            _host.GroupCreated(group, members, LogIndex.Zero);
        }

        if (State.Groups.Names is { Revision: > 0 } names)
        {
            _host.NamesChanged(names);
            foreach (NamedGroup group in names.Live)
            {
                _host.GroupCreated(group.Id, group.Members, LogIndex.Zero);
            }
        }
    }

    private SystemState CreateState() =>
        GroupNames.IsAssigned(_context.Group) && _machine is IExecutingStateMachine
            ? new SystemState { Sessions = { Budget = NamedAnswerBytesMax } }
            : new SystemState { History = { Own = Contract } };

    private void VerifyHistory()
    {
        State.History.AdoptDefaults(State.Contracts);
        State.History.Verify();
    }

    private EntryOutcome ChangeNames(EntryOutcome outcome, long wallTicks, ReadOnlySpan<byte> command)
    {
        GroupNameTable before = State.Groups.Names;
        if (
            _context.Group != GroupRegistry.First
            || !State.Groups.TryChangeNames(command, wallTicks, out GroupCreation? creation)
        )
        {
            return outcome with { Refusal = RejectReason.Malformed };
        }

        if (State.Groups.Names is var names && names != before)
        {
            // The snapshot format with names implies bound sessions.
            StartBinding();
            Rows?.MarkChanged(new StateKey(StateRowKind.GroupNames));
            _host.NamesChanged(names);
            if (creation is { Id: var id })
            {
                _host.GroupCreated(id, names.Find(id)!.Members, outcome.Index);
            }
        }

        return outcome with
        {
            Answer = creation?.Encode(),
        };
    }

    private void ReportSkip(LogIndex index, LogIndex skipped)
    {
        if (_progress.IsUnreported(index))
        {
            bool isMissed = !State.Skips.Contains(skipped);
            if (isMissed && _machine is IDiskStateMachine && Divergence?.Write(index) is { } failure)
            {
                // Write the divergence marker before committing the skip command: an on-disk state never applies an
                // entry twice, so the divergence would not be detected again after a restart.
                _host.ReportNotice(
                    $"The state of {_context.Group} has diverged: it includes entry {skipped}, which the log marks "
                        + "as skipped. The divergence marker could not be written, so the divergence may go "
                        + $"undetected after a restart. {failure}"
                );
            }

            _host.SkipReached(skipped, isMissed);
        }
    }

    // Reporting a stale address again during a rebuild would briefly disconnect us from that node.
    private void ReportAddress(LogIndex index, NodeId node, string address)
    {
        if (_progress.IsUnreported(index))
        {
            _host.AddressChanged(node, address);
        }
    }

    private void StartBinding()
    {
        if (!State.BindsSessions)
        {
            State.BindsSessions = true;
            Rows?.MarkChanged(new StateKey(StateRowKind.BindsSessions));
        }
    }

    private LogIndex Bind(EntryId entry, ulong owner)
    {
        StartBinding();

        // An ID contains only 32 bits of the index, so a very old session may have the same one. The stride is odd, so
        // it reaches every ID, and large, so it doesn't take the ID of one of the next entries.
        const ulong Stride = 0x9E3779B9;
        ulong index = entry.Index.Value;
        while (State.Sessions.Contains(WriteOrigin.SessionOf(owner, index)))
        {
            index += Stride;
        }

        return new LogIndex(WriteOrigin.SessionOf(owner, index));
    }

    private void Activate(int version)
    {
        if (version > State.MachineVersion)
        {
            State.MachineVersion = version;
            AcceptVersion();
            Rows?.MarkChanged(new StateKey(StateRowKind.MachineVersion));
        }
    }

    // Call before the state machine sees any command or snapshot of the active version. The exception blames no entry,
    // so the activation can't be skipped.
    private void AcceptVersion()
    {
        int supported = MachineVersion.Of(_machine);
        if (State.MachineVersion > supported)
        {
            throw new ApplyHaltedException(
                _context.Group,
                _progress.Applied.Index.Next,
                $"The group has activated state machine version {State.MachineVersion}, but {_machine} on this node "
                    + $"supports only versions up to {supported}. Upgrade the application on this node and restart it."
            );
        }

        _host.VersionActivated(State.MachineVersion);
    }

    private static TimeSpan LifetimeIn(ReadOnlySpan<byte> command) =>
        command.Length == sizeof(long)
            ? new TimeSpan(Math.Max(0, BinaryPrimitives.ReadInt64LittleEndian(command)))
            : TimeSpan.Zero;
}
