using System.Security.Cryptography;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>The services that the drivers' connections to one database share on a node.</summary>
/// <param name="node">This node.</param>
/// <param name="group">The database's group.</param>
/// <param name="database">The database.</param>
/// <param name="time">The clock for idle transactions.</param>
internal sealed class DriverDatabase(GraftNode node, GraftGroup group, ISqlDatabase database, TimeProvider time)
{
    private volatile EncodedAddress? _leader;

    internal NodeId Node => node.Id;

    internal GraftGroup Group => group;

    internal ISqlDatabase Database => database;

    internal DriverSessions Sessions { get; } = new(group, database);

    internal DriverTransactions Transactions { get; } = new(time);

    /// <summary>The budget for the temporary objects of open transactions, or null for no limit.</summary>
    internal MemoryBudget? Temporary { get; init; }

    /// <inheritdoc cref="ServerOptions.RequestBytesMax"/>
    internal long RequestBytesMax { get; init; } = int.MaxValue;

    /// <summary>Returns an unpredictable number for a transaction's ID.</summary>
    internal Func<ulong> DrawId { get; init; } =
        static () =>
        {
            Span<byte> bytes = stackalloc byte[sizeof(ulong)];
            RandomNumberGenerator.Fill(bytes);
            return BitConverter.ToUInt64(bytes);
        };

    /// <summary>Returns a node's address in UTF-8, or nothing if the address is unknown or too long.</summary>
    internal ReadOnlyMemory<byte> EncodeAddress(NodeId? leader)
    {
        if (leader is null || node.NodeNetwork.AddressOf(leader.Value) is not { } address)
        {
            return default;
        }

        EncodedAddress encoded =
            _leader is { } known && known.Address == address
                ? known
                : _leader = new EncodedAddress(address, Encoding.UTF8.GetBytes(address.ToString()));
        return encoded.Bytes.Length <= byte.MaxValue ? encoded.Bytes : default;
    }

    private sealed record EncodedAddress(NodeAddress Address, byte[] Bytes);
}
