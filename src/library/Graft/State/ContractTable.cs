using System.Collections.Immutable;
using System.Text;
using Graft.Consensus;

namespace Graft;

/// <summary>The encoded <see cref="CommandContract"/> that each member has recorded last. Immutable.</summary>
/// <remarks>
/// In a snapshot: <c>count i32 · for each member: node u64 · length i32 · contract</c>. Only typed state machines have
/// contracts, and their state is in memory, so <see cref="StateRows"/> has no rows for the table.
/// </remarks>
internal sealed class ContractTable
{
    internal static readonly ContractTable Empty = new(ImmutableSortedDictionary<NodeId, byte[]>.Empty);

    private readonly ImmutableSortedDictionary<NodeId, byte[]> _rows;

    private ContractTable(ImmutableSortedDictionary<NodeId, byte[]> rows) => _rows = rows;

    internal bool IsEmpty => _rows.IsEmpty;

    /// <summary>The contracts, ordered by member.</summary>
    internal IEnumerable<byte[]> Contracts => _rows.Values;

    /// <exception cref="InvalidDataException">A length is invalid.</exception>
    internal static ContractTable Read(Stream content)
    {
        using var reader = new BinaryReader(content, Encoding.UTF8, leaveOpen: true);
        ContractTable table = Empty;
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            table = table.With(new NodeId(reader.ReadUInt64()), ReadContract(content));
        }

        return table;
    }

    /// <summary>Reads a length and a contract.</summary>
    /// <exception cref="InvalidDataException">The length is invalid.</exception>
    internal static byte[] ReadContract(Stream content)
    {
        using var reader = new BinaryReader(content, Encoding.UTF8, leaveOpen: true);
        int length = reader.ReadInt32();
        if (length < 0 || length > content.Length)
        {
            throw new InvalidDataException(
                $"The snapshot is invalid: it declares a command contract of {length} bytes."
            );
        }

        byte[] contract = new byte[length];
        content.ReadExactly(contract);
        return contract;
    }

    internal byte[]? Find(NodeId node) => _rows.GetValueOrDefault(node);

    internal ContractTable With(NodeId node, byte[] contract) => new(_rows.SetItem(node, contract));

    internal ContractTable Without(NodeId node) => _rows.ContainsKey(node) ? new(_rows.Remove(node)) : this;

    internal byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(_rows.Count);
        foreach ((NodeId node, byte[] contract) in _rows)
        {
            writer.Write(node.Value);
            writer.Write(contract.Length);
            writer.Write(contract);
        }

        return bytes.ToArray();
    }
}
