using System.Buffers.Binary;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// The nodes' announced addresses. They are replicated so that any later leader can reach the nodes that this leader
/// added.
/// </summary>
/// <remarks>
/// An address is only a hint and never an identity, so a wrong one costs just a connection attempt. An address may be
/// prefixed with the node's display name, as <c>name@</c>. The name is kept when a new address is announced without
/// one, so a node can be moved without knowing the name. The default group also stores each
/// <see cref="PendingEdit"/>, <see cref="PeerRow"/> and <see cref="ListingRow"/> here.
/// </remarks>
internal sealed class AddressBook
{
    internal const int AddressBytesMax = 255;

    /// <summary>
    /// The maximum number of addresses, far more than the current and former members of any practical cluster.
    /// Announcements of further nodes are rejected.
    /// </summary>
    internal const int RowsMax = 1024;

    private const int RowHeaderSize = 9;

    private readonly SortedDictionary<NodeId, string> _addresses = [];

    internal IReadOnlyDictionary<NodeId, string> Addresses => _addresses;

    internal int Size => 4 + _addresses.Sum(row => RowHeaderSize + Encoding.UTF8.GetByteCount(row.Value));

    internal static byte[] Encode(NodeId node, string address)
    {
        byte[] bytes = new byte[8 + Encoding.UTF8.GetByteCount(address)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, node.Value);
        Encoding.UTF8.GetBytes(address, bytes.AsSpan(8));
        return bytes;
    }

    /// <summary>Applies an announcement. An empty address removes the node.</summary>
    internal bool TryRecord(ReadOnlySpan<byte> announced, out NodeId node, out string address)
    {
        (node, address) = (default, "");
        if (announced.Length is < 8 or > 8 + AddressBytesMax)
        {
            return false;
        }

        node = new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(announced));
        if (announced.Length == 8)
        {
            _addresses.Remove(node);
            return true;
        }

        // Validate the raw bytes: decoding can triple the size of invalid UTF-8, which would not fit in a snapshot.
        ReadOnlySpan<byte> text = announced[8..];
        if (
            text.ContainsAnyExceptInRange((byte)'!', (byte)'~')
            || (_addresses.Count >= RowsMax && !_addresses.ContainsKey(node))
        )
        {
            return false;
        }

        address = Encoding.ASCII.GetString(text);
        (string name, string _) = NodeAddress.Divide(_addresses.GetValueOrDefault(node, ""));
        if (
            name.Length > 0
            && !address.Contains('@', StringComparison.Ordinal)
            && name.Length + 1 + address.Length <= AddressBytesMax
        )
        {
            address = $"{name}@{address}";
        }

        _addresses[node] = address;
        return true;
    }

    /// <summary>Restores a previously recorded address. An empty address removes the node.</summary>
    internal void Put(NodeId node, string address)
    {
        if (address.Length == 0)
        {
            _addresses.Remove(node);
        }
        else
        {
            _addresses[node] = address;
        }
    }

    internal void Write(Span<byte> into)
    {
        BinaryPrimitives.WriteInt32LittleEndian(into, _addresses.Count);
        into = into[4..];
        foreach ((NodeId node, string address) in _addresses)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(into, node.Value);
            int length = Encoding.UTF8.GetBytes(address, into[RowHeaderSize..]);
            into[8] = (byte)length;
            into = into[(RowHeaderSize + length)..];
        }
    }

    /// <summary>Replaces the contents with the output of <see cref="Write"/>. Never throws.</summary>
    internal bool TryRead(ReadOnlySpan<byte> bytes)
    {
        _addresses.Clear();
        if (bytes.Length < 4)
        {
            return false;
        }

        int count = BinaryPrimitives.ReadInt32LittleEndian(bytes);
        bytes = bytes[4..];
        for (int i = 0; i < count; i++)
        {
            if (bytes.Length < RowHeaderSize || bytes.Length < RowHeaderSize + bytes[8])
            {
                _addresses.Clear();
                return false;
            }

            _addresses[new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(bytes))] = Encoding.UTF8.GetString(
                bytes.Slice(RowHeaderSize, bytes[8])
            );
            bytes = bytes[(RowHeaderSize + bytes[8])..];
        }

        return bytes.IsEmpty && count >= 0;
    }

    internal void Clear() => _addresses.Clear();
}
