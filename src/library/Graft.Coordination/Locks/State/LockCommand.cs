namespace Graft.Coordination;

/// <summary>A lock command as stored in the log. docs/internals/coordination.md specifies the encoding.</summary>
internal readonly record struct LockCommand
{
    /// <summary>The first byte of every lock command and query.</summary>
    internal const byte Kind = 1;

    internal required LockOperation Operation { get; init; }

    /// <summary>The owner ID of the sender, or of the session to expire; zero when opening a session.</summary>
    internal ulong Owner { get; init; }

    /// <summary>
    /// The log index of the owner's last acknowledged command. For <see cref="LockOperation.Expire"/>, the index of the
    /// owner's last command that the leader has applied.
    /// </summary>
    internal ulong Heard { get; init; }

    internal ulong Ticket { get; init; }

    internal LockKey Key { get; init; }

    internal int Places { get; init; }

    /// <summary>Whether to queue the request if it can't be granted immediately.</summary>
    internal bool Waits { get; init; }

    /// <summary>Whether an earlier command for this ticket may still arrive.</summary>
    internal bool IsUnsettled { get; init; }

    /// <summary>Whether a release only cancels the wait, and keeps a lock that was already granted.</summary>
    internal bool KeepsHeld { get; init; }

    /// <summary>The owner's display name.</summary>
    internal string Name { get; init; }

    internal TimeSpan Lease { get; init; }

    internal ReadOnlyMemory<byte> Encode()
    {
        FieldWriter to = new FieldWriter().Byte(Kind).Byte((byte)Operation).Number(Owner).Number(Heard);
        switch (Operation)
        {
            case LockOperation.Open:
                to.Text(Name).Number(Lease.Ticks);
                break;
            case LockOperation.Acquire:
                to.Number(Ticket).Flag(Waits).Flag(Key.IsSemaphore).Text(Key.Name).Number(Places);
                break;
            case LockOperation.Release:
                to.Number(Ticket).Flag(IsUnsettled).Flag(KeepsHeld);
                break;
        }

        return to.Written;
    }

    /// <summary>Decodes a command, without the leading kind byte.</summary>
    /// <returns>False if the command is unknown to this version, malformed, or exceeds a limit.</returns>
    internal static bool TryRead(ReadOnlySpan<byte> command, out LockCommand read)
    {
        try
        {
            return IsRead(command, out read);
        }
        catch (InvalidDataException)
        {
            read = default;
            return false;
        }
    }

    private static bool IsRead(ReadOnlySpan<byte> command, out LockCommand read)
    {
        var from = new FieldReader(command);
        read = new LockCommand
        {
            Operation = (LockOperation)from.Byte(),
            Owner = from.Unsigned(),
            Heard = from.Unsigned(),
        };
        switch (read.Operation)
        {
            case LockOperation.Open:
                read = read with { Name = from.Text(), Lease = new TimeSpan(from.Number()) };
                return from.IsAtEnd
                    && read.Name.Length <= LockLimits.NameLengthMax
                    && read.Lease >= LockLimits.LeaseMin
                    && read.Lease <= LockLimits.LeaseMax;
            case LockOperation.Acquire:
                read = read with
                {
                    Ticket = from.Unsigned(),
                    Waits = from.Flag(),
                    Key = new LockKey(from.Flag(), from.Text()),
                };
                long places = from.Number();
                bool isWithin =
                    places is > 0 and <= LockLimits.PlacesMax
                    && read.Key.Name.Length is > 0 and <= LockLimits.NameLengthMax;
                read = read with { Places = isWithin ? (int)places : 0 };
                return from.IsAtEnd && isWithin && read.Ticket <= long.MaxValue;
            case LockOperation.Release:
                read = read with { Ticket = from.Unsigned(), IsUnsettled = from.Flag(), KeepsHeld = from.Flag() };
                return from.IsAtEnd && read.Ticket <= long.MaxValue;
            case LockOperation.Renew or LockOperation.Close or LockOperation.Expire:
                return from.IsAtEnd;
            default:
                return false;
        }
    }
}

/// <summary>The operation of a lock command. The numeric values are stored in the log.</summary>
internal enum LockOperation : byte
{
    /// <summary>Opens a session for a process.</summary>
    Open = 1,

    /// <summary>Renews the session's lease.</summary>
    Renew = 2,

    /// <summary>Closes the session and releases all its locks.</summary>
    Close = 3,

    /// <summary>Requests a lock or a semaphore slot.</summary>
    Acquire = 4,

    /// <summary>Releases a lock or slot, or cancels a wait.</summary>
    Release = 5,

    /// <summary>Sent by the leader to end a session that has sent no command for a whole lease.</summary>
    Expire = 6,
}
