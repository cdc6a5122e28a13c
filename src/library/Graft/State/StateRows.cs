using System.Buffers.Binary;
using System.Text;
using Graft.Consensus;

namespace Graft;

/// <summary>
/// Maps the node's own system state to rows of an on-disk state machine. Writes the changes since the last commit, and
/// loads all rows on open.
/// </summary>
/// <remarks>
/// <code>
/// kind      key                        value                    (integers in values are little-endian)
/// head      1                          version u32; cluster u64; group u64; term u64; index u64;
///                                      time of the last command i64; session clock i64; in version 2,
///                                      also the two execution IDs of the ExecutionChain
/// address   2, node                    the address, UTF-8
/// session   3, session                 last used i64, floor u64, lifetime i64
/// response  4, session, number         index u64, state u8 (CachedResponseState), response
/// group     5, group                   the initial members (MembershipCodec)
/// skip      6, index                   1: the entry was skipped
/// void      7, index                   1: the entry was void
/// version   8                          the active state machine version i32; no row for version 0
/// binding   9                          1: the group has opened a session with an owner
/// names     10                         the named groups (GroupNameTable)
/// </code>
/// </remarks>
internal sealed class StateRows(SystemState state, MachineContext context)
{
    private const uint Version = 2;
    private const uint VersionWithoutExecutions = 1;
    private const int HeaderSize = 52;

    // Clearing a set takes time in proportion to its capacity.
    private const int KeptCapacityMax = 16_384;

    private static readonly byte[] Mark = [1];

    // Each write marks several rows, so they are sorted only once per commit.
    private readonly HashSet<StateKey> _changed = [];

    /// <summary>Marks a row as changed or deleted since the last commit.</summary>
    internal void MarkChanged(StateKey key) => _ = Planted.SessionsNotCommitted || _changed.Add(key);

    /// <summary>Returns the rows changed since the last call, for a commit at the given entry.</summary>
    internal StateCommit TakeChanges(EntryId applied) => Take(applied, replacesRows: false);

    /// <summary>Returns all rows, for the commit that completes a restore.</summary>
    internal StateCommit TakeAll(EntryId applied)
    {
        _changed.Clear();
        foreach (NodeId node in state.Addresses.Addresses.Keys)
        {
            MarkChanged(new StateKey(StateRowKind.Address, node.Value));
        }

        foreach (GroupId group in state.Groups.Groups.Keys)
        {
            MarkChanged(new StateKey(StateRowKind.Group, group.Value));
        }

        foreach (LogIndex entry in state.Skips.Entries)
        {
            MarkChanged(new StateKey(StateRowKind.Skip, entry.Value));
        }

        foreach (LogIndex entry in state.Executions.Voids.Entries)
        {
            MarkChanged(new StateKey(StateRowKind.Void, entry.Value));
        }

        if (state.MachineVersion > 0)
        {
            MarkChanged(new StateKey(StateRowKind.MachineVersion));
        }

        if (state.BindsSessions)
        {
            MarkChanged(new StateKey(StateRowKind.BindsSessions));
        }

        if (state.Groups.Names.Revision > 0)
        {
            MarkChanged(new StateKey(StateRowKind.GroupNames));
        }

        state.Sessions.MarkAllChanged(this);
        return Take(applied, replacesRows: true);
    }

    /// <summary>Loads the rows that an earlier process committed.</summary>
    /// <returns>The last applied entry, or zero if there are no rows.</returns>
    /// <exception cref="InvalidDataException">
    /// The rows belong to another cluster or group, were written by a newer version, or are invalid.
    /// </exception>
    internal EntryId Load(IReadOnlyList<StateRow> rows)
    {
        if (rows.Count == 0)
        {
            return EntryId.Zero;
        }

        EntryId? applied = null;
        var answers = new List<(StateKey Key, ReadOnlyMemory<byte> Value)>();
        foreach (StateRow row in rows)
        {
            if (row.Value is not { } value || !StateKey.TryRead(row.Key.Span, out StateKey key))
            {
                throw Unreadable($"row {Convert.ToHexString(row.Key.Span)} has an unknown format");
            }

            switch (key.Kind)
            {
                case StateRowKind.Head:
                    applied = LoadHead(value.Span);
                    break;
                case StateRowKind.Address:
                    state.Addresses.Put(new NodeId(key.Owner), Encoding.UTF8.GetString(value.Span));
                    break;
                case StateRowKind.Group:
                    Require(state.Groups.TryPut(new GroupId(key.Owner), value.Span), key);
                    break;
                case StateRowKind.GroupNames:
                    Require(state.Groups.TryPutNames(value.Span), key);
                    break;
                case StateRowKind.Skip:
                    state.Skips.Add(new LogIndex(key.Owner));
                    break;
                case StateRowKind.Void:
                    state.Executions.Voids.Add(new LogIndex(key.Owner));
                    break;
                case StateRowKind.MachineVersion:
                    Require(value.Length == sizeof(int), key);
                    state.MachineVersion = BinaryPrimitives.ReadInt32LittleEndian(value.Span);
                    break;
                case StateRowKind.BindsSessions:
                    state.BindsSessions = true;
                    break;
                case StateRowKind.Session:
                    Require(state.Sessions.TryReadRow(key, value), key);
                    break;
                default:
                    answers.Add((key, value));
                    break;
            }
        }

        foreach ((StateKey key, ReadOnlyMemory<byte> value) in answers)
        {
            Require(state.Sessions.TryReadRow(key, value), key);
        }

        return applied ?? throw Unreadable("the header row with the log position is missing");
    }

    private StateCommit Take(EntryId applied, bool replacesRows)
    {
        var rows = new List<StateRow>(_changed.Count + 1)
        {
            new(new StateKey(StateRowKind.Head).ToBytes(), Head(applied)),
        };
        StateKey[] keys = [.. _changed];
        Array.Sort(keys, StateKey.Compare);
        foreach (StateKey key in keys)
        {
            rows.Add(new StateRow(key.ToBytes(), ValueOf(key)));
        }

        _changed.Clear();
        if (_changed.Capacity > KeptCapacityMax)
        {
            _changed.TrimExcess();
        }

        return new StateCommit(applied, rows, replacesRows);
    }

    private ReadOnlyMemory<byte>? ValueOf(StateKey key)
    {
        switch (key.Kind)
        {
            case StateRowKind.Address:
                return state.Addresses.Addresses.TryGetValue(new NodeId(key.Owner), out string? address)
                    ? Encoding.UTF8.GetBytes(address)
                    : null;
            case StateRowKind.Group:
                return state.Groups.RowOf(new GroupId(key.Owner));
            case StateRowKind.GroupNames:
                return state.Groups.Names.Encode();
            case StateRowKind.Skip or StateRowKind.BindsSessions:
                return Mark;
            case StateRowKind.Void when state.Executions.Voids.IsVoid(new LogIndex(key.Owner)) == true:
                return Mark;
            case StateRowKind.Void:
                return null;
            case StateRowKind.MachineVersion:
                byte[] version = new byte[sizeof(int)];
                BinaryPrimitives.WriteInt32LittleEndian(version, state.MachineVersion);
                return version;
            default:
                return state.Sessions.RowOf(key);
        }
    }

    private byte[] Head(EntryId applied)
    {
        uint version = state.Executions.IsEmpty ? VersionWithoutExecutions : Version;
        byte[] bytes = new byte[HeadSizeOf(version)];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, version);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(4), context.Cluster.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(12), context.Group.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(20), applied.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(28), applied.Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(36), state.WallTicks);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(44), state.Sessions.Clock);
        if (version == Version)
        {
            state.Executions.WriteIds(bytes.AsSpan(HeaderSize));
        }

        return bytes;
    }

    private static int HeadSizeOf(uint version) => HeaderSize + (version == Version ? ExecutionChain.IdsSize : 0);

    private EntryId LoadHead(ReadOnlySpan<byte> bytes)
    {
        uint version = bytes.Length < sizeof(uint) ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(bytes);
        if (version is 0 or > Version || bytes.Length != HeadSizeOf(version))
        {
            throw Unreadable(
                $"the header row has format version {version} and {bytes.Length} bytes, but this version of Graft "
                    + $"requires format version {VersionWithoutExecutions} and {HeaderSize} bytes, or format version "
                    + $"{Version} and {HeadSizeOf(Version)} bytes"
            );
        }

        var cluster = new ClusterId(BinaryPrimitives.ReadUInt64LittleEndian(bytes[4..]));
        var group = new GroupId(BinaryPrimitives.ReadUInt64LittleEndian(bytes[12..]));
        if (cluster != context.Cluster || group != context.Group)
        {
            throw Unreadable(
                $"the state belongs to group {group} of cluster {cluster}, but this is group {context.Group} of "
                    + $"cluster {context.Cluster}"
            );
        }

        if (version == Version)
        {
            state.Executions.ReadIds(bytes[HeaderSize..]);
        }

        state.Begin(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[36..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[44..])
        );
        return EntryId.Of(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[20..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[28..])
        );
    }

    private static void Require(bool isRead, StateKey key)
    {
        if (!isRead)
        {
            throw Unreadable($"row {key} cannot be parsed");
        }
    }

    private static InvalidDataException Unreadable(string reason) => new($"Cannot load the state from disk: {reason}.");
}
