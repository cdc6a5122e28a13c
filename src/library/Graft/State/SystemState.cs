using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The node's own state that is replicated along with the application's: sessions, addresses, groups and the log time.
/// </summary>
/// <remarks>
/// In a snapshot, the system state precedes the state machine's bytes:
/// <code>
/// offset  size  field                                   (integers are little-endian)
///      0     4  version: the lowest of 2 to 9 that can hold the state, so that older versions can read it
///      4     8  the time of the last command, 100 ns since 1970-01-01
///     12     4  length of the address book, a
///     16     8  length of the session table, s
///     24     4  length of the group registry, g; absent in version 1
///     28     a  the address book
///   28+a     s  the session table
///      …     g  the group registry
///      …        the skipped entries; from version 3
///      …        the execution chain: two execution IDs, then the void entries; from version 4
///      …     4  the active state machine version; from version 5
///      …        the members' command contracts; from version 8
///      …        the command history; from version 9
/// </code>
/// Version 6 has the layout of version 5, and means that <see cref="BindsSessions"/> is set. So does version 7, whose
/// registry ends with a <see cref="GroupNameTable"/>.
/// </remarks>
internal sealed class SystemState
{
    private const uint Version = 9;
    private const uint VersionWithoutHistory = 8;
    private const uint VersionWithoutContracts = 7;
    private const uint VersionWithoutNames = 6;
    private const uint VersionWithoutBinding = 5;
    private const uint VersionWithoutMachineVersion = 4;
    private const uint VersionWithoutExecutions = 3;
    private const uint VersionWithoutSkips = 2;
    private const int HeaderSize = 28;

    // The header size of version 1, which had no group registry.
    private const int OldHeaderSize = 24;

    internal SessionTable Sessions { get; } = new();

    internal AddressBook Addresses { get; } = new();

    internal GroupRegistry Groups { get; } = new();

    internal SkippedEntrySet Skips { get; } = new();

    internal ExecutionChain Executions { get; } = new();

    /// <summary>The members' command contracts. Thread-safe.</summary>
    internal ContractTable Contracts
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = ContractTable.Empty;

    internal CommandHistory History { get; } = new();

    /// <summary>The active state machine version (<see cref="IVersionedStateMachine"/>).</summary>
    internal int MachineVersion { get; set; }

    /// <summary>Whether the group has ever opened a session with an owner, or registered a name.</summary>
    internal bool BindsSessions { get; set; }

    /// <summary>The timestamp of the last command. No later command gets an earlier one.</summary>
    internal long WallTicks { get; private set; }

    /// <summary>Reads only the log time of a snapshot.</summary>
    /// <returns>Null if the snapshot contains no command.</returns>
    internal static DateTimeOffset? ReadTime(SnapshotReader snapshot)
    {
        Span<byte> ticks = stackalloc byte[sizeof(long)];
        return
            snapshot.Read(ticks, offset: 4) == ticks.Length
            && BinaryPrimitives.ReadInt64LittleEndian(ticks) is > 0 and long time
            && time <= DateTime.MaxValue.Ticks - DateTime.UnixEpoch.Ticks
            ? DateTimeOffset.UnixEpoch.AddTicks(time)
            : null;
    }

    /// <summary>Returns an upper bound on the size of the system state at the start of a snapshot's content.</summary>
    /// <param name="start">
    /// The first bytes of the content. If they are too few to tell, the result exceeds them.
    /// </param>
    internal static long BytesMax(ReadOnlySpan<byte> start)
    {
        // The skipped and the void entries take up to 512 KiB each.
        const long ListBytesMax = 2 << 20;
        return start.Length < HeaderSize
            ? HeaderSize
            : HeaderSize
                + (long)BinaryPrimitives.ReadInt32LittleEndian(start[12..])
                + BinaryPrimitives.ReadInt64LittleEndian(start[16..])
                + (start[0] >= VersionWithoutSkips ? BinaryPrimitives.ReadInt32LittleEndian(start[OldHeaderSize..]) : 0)
                + ListBytesMax;
    }

    /// <summary>
    /// Reads the start of the state machine's image, if the snapshot may be from after a switch to effects.
    /// </summary>
    /// <returns>The number of bytes read, which is zero for any other snapshot.</returns>
    internal static int ReadEffectsImage(SnapshotReader snapshot, Span<byte> start)
    {
        Span<byte> version = stackalloc byte[sizeof(uint)];
        if (
            snapshot.Read(version, offset: 0) < version.Length
            || BinaryPrimitives.ReadUInt32LittleEndian(version) is < VersionWithoutMachineVersion or > Version
        )
        {
            return 0;
        }

#pragma warning disable CA2000 // Disposing the stream would close the caller's snapshot.
        new SystemState().Restore(new SnapshotContentReader(snapshot));
#pragma warning restore CA2000
        return snapshot.Read(start);
    }

    /// <summary>Resumes the clocks from the values that an earlier process stored.</summary>
    internal void Begin(long wallTicks, long sessionClock)
    {
        WallTicks = wallTicks;
        Sessions.Begin(sessionClock);
    }

    /// <summary>
    /// Advances the log time for an entry, and returns what the state machine receives with the entry.
    /// </summary>
    internal AppliedAt Advance(LogIndex index, long wallTicks, ulong seed)
    {
        LogClock clock = new LogClock(WallTicks).After(wallTicks);
        WallTicks = clock.Ticks;
        return clock.At(index, wallTicks, seed) with { Version = MachineVersion };
    }

    internal byte[] Encode() => Encode(Skips);

    /// <summary>Encodes the state with the two marks of an <see cref="IndexGap"/>, without modifying it.</summary>
    internal byte[] EncodeWithGap(LogIndex first, LogIndex end) => Encode(Skips.With(first, end));

    private byte[] Encode(SkippedEntrySet skipped)
    {
        int addresses = Addresses.Size;
        long sessions = Sessions.Size;
        int groups = Groups.Size;
        int machineVersion = Planted.VersionNotInSnapshot ? 0 : MachineVersion;
        uint version =
            History.LeaderContract is not null ? Version
            : !Contracts.IsEmpty ? VersionWithoutHistory
            : Groups.Names.Revision > 0 ? VersionWithoutContracts
            : BindsSessions ? VersionWithoutNames
            : machineVersion > 0 ? VersionWithoutBinding
            : !Executions.IsEmpty ? VersionWithoutMachineVersion
            : skipped.Entries.Count > 0 ? VersionWithoutExecutions
            : VersionWithoutSkips;
        int skips = version > VersionWithoutSkips ? skipped.Size : 0;
        int executions = version > VersionWithoutExecutions ? ExecutionChain.IdsSize + Executions.Voids.Size : 0;
        int machine = version > VersionWithoutMachineVersion ? sizeof(int) : 0;
        byte[] bytes = new byte[HeaderSize + addresses + sessions + groups + skips + executions + machine];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, version);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(4), WallTicks);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), addresses);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), sessions);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(OldHeaderSize), groups);
        Addresses.Write(bytes.AsSpan(HeaderSize));
        Sessions.Write(bytes.AsSpan(HeaderSize + addresses));
        Groups.Write(bytes.AsSpan(HeaderSize + addresses + (int)sessions));
        if (skips > 0)
        {
            skipped.Write(bytes.AsSpan(^(skips + executions + machine)));
        }

        if (executions > 0)
        {
            Executions.WriteIds(bytes.AsSpan(^(executions + machine)));
            Executions.Voids.Write(bytes.AsSpan(^(Executions.Voids.Size + machine)));
        }

        if (machine > 0)
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(^machine), machineVersion);
        }

        return version > VersionWithoutHistory ? [.. bytes, .. Contracts.Encode(), .. History.Encode()]
            : version > VersionWithoutContracts ? [.. bytes, .. Contracts.Encode()]
            : bytes;
    }

    /// <summary>
    /// Reads the system state from the start of a snapshot's content. The rest belongs to the state machine.
    /// </summary>
    /// <exception cref="InvalidDataException">
    /// The content is invalid despite valid checksums, so a newer or faulty version must have written the snapshot.
    /// </exception>
    internal void Restore(Stream content)
    {
        Span<byte> head = stackalloc byte[HeaderSize];
        content.ReadExactly(head[..OldHeaderSize]);
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(head);
        int addresses = BinaryPrimitives.ReadInt32LittleEndian(head[12..]);
        long sessions = BinaryPrimitives.ReadInt64LittleEndian(head[16..]);
        if (version is 0 or > Version)
        {
            throw new InvalidDataException(
                $"The snapshot's system state has format version {version}, but this version of Graft supports only "
                    + $"versions 1 to {Version}."
            );
        }

        int groups = 0;
        bool hasGroups = version >= VersionWithoutSkips;
        if (hasGroups)
        {
            content.ReadExactly(head[OldHeaderSize..]);
            groups = BinaryPrimitives.ReadInt32LittleEndian(head[OldHeaderSize..]);
        }

        // Check the lengths against the actual size, so that a bad length cannot cause a large allocation.
        if (
            addresses < 0
            || sessions < 0
            || groups < 0
            || sessions > content.Length - (hasGroups ? HeaderSize : OldHeaderSize) - addresses - groups
        )
        {
            throw new InvalidDataException(
                $"The snapshot is invalid: its header declares {addresses} bytes of addresses, {sessions} bytes of "
                    + $"sessions and {groups} bytes of groups, but the snapshot has {content.Length} bytes."
            );
        }

        WallTicks = Planted.TimeNotInSnapshot ? 0 : BinaryPrimitives.ReadInt64LittleEndian(head[4..]);
        byte[] body = new byte[addresses + sessions + groups];
        content.ReadExactly(body);
        Span<byte> rest = body.AsSpan(addresses);
        if (
            !Addresses.TryRead(body.AsSpan(0, addresses))
            || !Sessions.TryRead(rest[..(int)sessions])
            || (hasGroups && !Groups.TryRead(rest[(int)sessions..]))
        )
        {
            throw new InvalidDataException(
                "The snapshot is invalid: its sessions, addresses or groups cannot be parsed, although the "
                    + "checksums are correct."
            );
        }

        Skips.Clear();
        if (version > VersionWithoutSkips)
        {
            Skips.Read(content);
        }

        if (version > VersionWithoutExecutions)
        {
            Span<byte> ids = stackalloc byte[ExecutionChain.IdsSize];
            content.ReadExactly(ids);
            Executions.ReadIds(ids);
            Executions.Voids.Read(content);
        }
        else
        {
            Executions.Clear();
        }

        (MachineVersion, BindsSessions) = (0, version > VersionWithoutBinding);
        if (version > VersionWithoutMachineVersion)
        {
            content.ReadExactly(head[..sizeof(int)]);
            MachineVersion = BinaryPrimitives.ReadInt32LittleEndian(head);
        }

        Contracts = version > VersionWithoutContracts ? ContractTable.Read(content) : ContractTable.Empty;
        History.Clear();
        if (version > VersionWithoutHistory)
        {
            History.Read(content);
        }

        _ =
            (Planted.SessionsNotInSnapshot && Sessions.TryRead(default))
            || (Planted.AddressesNotInSnapshot && Addresses.TryRead(default))
            || (Planted.GroupsNotInSnapshot && Groups.TryRead(default));
    }
}
