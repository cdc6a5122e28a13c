using System.Buffers.Binary;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The node's own state that is replicated along with the application's: sessions, addresses, groups and the log time.
/// </summary>
/// <remarks>
/// In a snapshot, the system state precedes the state machine's bytes:
/// <code>
/// offset  size  field                                   (integers are little-endian)
///      0     4  version: 3 if entries were skipped, else 2, which older versions can read too
///      4     8  the time of the last command, 100 ns since 1970-01-01
///     12     4  length of the address book, a
///     16     8  length of the session table, s
///     24     4  length of the group registry, g; absent in version 1
///     28     a  the address book
///   28+a     s  the session table
///      …     g  the group registry
///      …        the skipped entries; only in version 3
/// </code>
/// </remarks>
internal sealed class SystemState
{
    /// <summary>
    /// If the log time is ahead of an entry's timestamp by more than this, the leader's clock is considered to have
    /// been corrected. All nodes must use the same value.
    /// </summary>
    internal static readonly TimeSpan CorrectionMin = TimeSpan.FromSeconds(10);

    private const uint Version = 3;
    private const uint VersionWithoutSkips = 2;
    private const int HeaderSize = 28;

    // The header size of version 1, which had no group registry.
    private const int OldHeaderSize = 24;

    internal SessionTable Sessions { get; } = new();

    internal AddressBook Addresses { get; } = new();

    internal GroupRegistry Groups { get; } = new();

    internal SkippedEntrySet Skips { get; } = new();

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

    /// <summary>Resumes the clocks from the values that an earlier process stored.</summary>
    internal void Begin(long wallTicks, long sessionClock)
    {
        WallTicks = wallTicks;
        Sessions.Begin(sessionClock);
    }

    /// <summary>Advances the log time, and returns the timestamp for a command with the given leader time.</summary>
    internal DateTimeOffset Advance(long wallTicks)
    {
        // Never go backwards, even if a leader's clock lags the previous leader's. Clamp out-of-range values to the
        // last valid date.
        long lifted = Planted.TimeGoesBack ? wallTicks : Math.Max(WallTicks, wallTicks);
        WallTicks = Math.Clamp(lifted, 0, DateTime.MaxValue.Ticks - DateTime.UnixEpoch.Ticks);
        return DateTimeOffset.UnixEpoch.AddTicks(WallTicks);
    }

    /// <summary>
    /// Returns <see cref="AppliedAt.Clock"/> for a command with the given leader time. Call after
    /// <see cref="Advance"/>.
    /// </summary>
    internal DateTimeOffset ClockOf(long wallTicks) =>
        DateTimeOffset.UnixEpoch.AddTicks(
            WallTicks - wallTicks > CorrectionMin.Ticks ? Math.Max(0, wallTicks) : WallTicks
        );

    internal byte[] Encode()
    {
        int addresses = Addresses.Size;
        long sessions = Sessions.Size;
        int groups = Groups.Size;
        bool hasSkips = Skips.Entries.Count > 0;
        byte[] bytes = new byte[HeaderSize + addresses + sessions + groups + (hasSkips ? Skips.Size : 0)];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, hasSkips ? Version : VersionWithoutSkips);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(4), WallTicks);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), addresses);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), sessions);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(OldHeaderSize), groups);
        Addresses.Write(bytes.AsSpan(HeaderSize));
        Sessions.Write(bytes.AsSpan(HeaderSize + addresses));
        Groups.Write(bytes.AsSpan(HeaderSize + addresses + (int)sessions));
        if (hasSkips)
        {
            Skips.Write(bytes.AsSpan(HeaderSize + addresses + (int)sessions + groups));
        }

        return bytes;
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
        if (version == Version)
        {
            Skips.Read(content);
        }

        _ =
            (Planted.SessionsNotInSnapshot && Sessions.TryRead(default))
            || (Planted.AddressesNotInSnapshot && Addresses.TryRead(default))
            || (Planted.GroupsNotInSnapshot && Groups.TryRead(default));
    }
}
