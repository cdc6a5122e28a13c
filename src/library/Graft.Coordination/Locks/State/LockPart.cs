namespace Graft.Coordination;

/// <summary>
/// The lock and semaphore part of the coordination state. Decodes commands for the lock table and encodes the
/// responses.
/// </summary>
internal sealed class LockPart : ICoordinationPart
{
    private const byte SnapshotVersion = 1;

    private readonly LockTable _table = new();

    public byte Kind => LockCommand.Kind;

    // Leases use the members' monotonic clocks (LeaseWatch), because log time is the leader's wall clock and may jump.
    public DateTimeOffset? NextDeadline => null;

    public void Advance(DateTimeOffset now, FencingNumber fence) { }

    public bool Knows(ReadOnlySpan<byte> command) =>
        command.Length > 0 && (LockOperation)command[0] is >= LockOperation.Open and <= LockOperation.Expire;

    public ReadOnlyMemory<byte> Apply(ReadOnlySpan<byte> command, AppliedAt at, FencingNumber fence) =>
        LockCommand.TryRead(command, out LockCommand read)
            ? Apply(read, new LockApplyContext(at.Index.Value, fence.Value, at.Time.UtcTicks), at.Seed).Encode()
            : new LockResponse(LockOutcome.NotUnderstood).Encode();

    public ReadOnlyMemory<byte> Query(ReadOnlySpan<byte> query) => LockQueries.Execute(_table, query);

    public Action<BinaryWriter> Capture()
    {
        // Copy the owners, which are mutable. Requests are immutable.
        (ulong Id, string Name, TimeSpan Lease, ulong HeardAt, ulong Floor, long LastGrant)[] owners =
        [
            .. _table.Owners.Values.Select(static owner =>
                (owner.Id, owner.Name, owner.Lease, owner.HeardAt, owner.TicketFloor, owner.LastGrant)
            ),
        ];
        LockRequest[] requests = [.. _table.Owners.Values.SelectMany(static owner => owner.Requests.Values)];
        return into =>
        {
            into.Write(SnapshotVersion);
            into.Write(owners.Length);
            foreach (
                (ulong id, string name, TimeSpan lease, ulong heardAt, ulong floor, long lastGrant) in owners.OrderBy(
                    static owner => owner.Id
                )
            )
            {
                into.Write(id);
                into.Write(name);
                into.Write(lease.Ticks);
                into.Write(heardAt);
                into.Write(floor);
                into.Write(lastGrant);
            }

            into.Write(requests.Length);
            foreach (LockRequest request in requests.OrderBy(static request => request.Asked))
            {
                Write(request, into);
            }
        };
    }

    public void Restore(BinaryReader from)
    {
        byte version = from.ReadByte();
        if (version != SnapshotVersion)
        {
            throw new InvalidDataException(
                $"The snapshot stores locks in format version {version}, but this node supports only version "
                    + $"{SnapshotVersion}. Upgrade this node."
            );
        }

        for (int left = from.ReadInt32(); left > 0; left--)
        {
            _table.Restore(
                new LockOwner(from.ReadUInt64(), from.ReadString(), new TimeSpan(from.ReadInt64()))
                {
                    HeardAt = from.ReadUInt64(),
                    TicketFloor = from.ReadUInt64(),
                    LastGrant = from.ReadInt64(),
                }
            );
        }

        for (int left = from.ReadInt32(); left > 0; left--)
        {
            _table.Restore(
                new LockRequest(
                    from.ReadUInt64(),
                    from.ReadUInt64(),
                    new LockKey(from.ReadBoolean(), from.ReadString()),
                    from.ReadInt32(),
                    from.ReadInt64(),
                    from.ReadInt64(),
                    from.ReadInt32(),
                    from.ReadInt64()
                )
            );
        }
    }

    private static void Write(LockRequest request, BinaryWriter into)
    {
        into.Write(request.Owner);
        into.Write(request.Ticket);
        into.Write(request.Key.IsSemaphore);
        into.Write(request.Key.Name);
        into.Write(request.Places);
        into.Write(request.Asked);
        into.Write(request.Fence);
        into.Write(request.Place);
        into.Write(request.Since);
    }

    private LockResponse Apply(in LockCommand command, in LockApplyContext at, ulong seed)
    {
        if (command.Operation == LockOperation.Open)
        {
            return _table.Open(command.Name, command.Lease, seed, at) is { } opened
                ? new LockResponse(LockOutcome.Opened, opened.Id)
                : new LockResponse(LockOutcome.GroupFull);
        }

        if (command.Operation == LockOperation.Expire)
        {
            _table.Expire(command.Owner, command.Heard, at);
            return new LockResponse(LockOutcome.Done);
        }

        if (_table.Touch(command.Owner, command.Heard, at) is not { } owner)
        {
            return new LockResponse(LockOutcome.OwnerGone);
        }

        switch (command.Operation)
        {
            case LockOperation.Acquire:
                LockOutcome acquireOutcome = _table.Acquire(
                    owner,
                    command.Ticket,
                    command.Key,
                    command.Places,
                    command.Waits,
                    at
                );
                return Respond(acquireOutcome, owner, command.Ticket, command.Key);
            case LockOperation.Release:
                LockKey? key = owner.Requests.GetValueOrDefault(command.Ticket)?.Key;
                LockOutcome outcome = _table.Release(owner, command.Ticket, command.IsUnsettled, command.KeepsHeld, at);
                bool hasWaited = outcome == LockOutcome.Done && command.KeepsHeld && key is not null;
                return Respond(hasWaited ? LockOutcome.Taken : outcome, owner, command.Ticket, key ?? default);
            case LockOperation.Close:
                _table.Close(owner, at);
                break;
        }

        return new LockResponse(LockOutcome.Done);
    }

    private LockResponse Respond(LockOutcome outcome, LockOwner owner, ulong ticket, in LockKey key)
    {
        if (outcome == LockOutcome.Held)
        {
            LockRequest held = owner.Requests[ticket];
            return new LockResponse(outcome, Fence: held.Fence, Place: held.Place);
        }

        return outcome == LockOutcome.Taken && _table.Line(key)?.Held.MinBy(static held => held.Fence) is { } first
            ? new LockResponse(outcome, Holder: _table.Owners[first.Owner].Name, Since: first.Since)
            : new LockResponse(outcome);
    }
}
