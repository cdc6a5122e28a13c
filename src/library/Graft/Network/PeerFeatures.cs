using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The <see cref="WireFeatures"/> of each peer's last handshake. They are stored in a file, so that a peer that is down
/// isn't taken to lack a feature after a restart. Thread-safe.
/// </summary>
/// <remarks>
/// Only features beyond <see cref="WireFeatures.Required"/> need a check. Release 0.6.0 checks the others too, and
/// reads this file after a rollback.
/// </remarks>
internal sealed class PeerFeatures
{
    private const string File = "peer-features";
    private const int RowSize = 2 * sizeof(ulong);

    private readonly IDisk _disk;
    private readonly Lock _gate = new();

    // Ordered by the time of the last change. Replaced as a whole, so that readers never wait for the disk.
    private volatile (NodeId Node, ulong Features)[] _peers = [];

    internal PeerFeatures(IDisk disk)
    {
        _disk = disk;
        try
        {
            ReadOnlySpan<byte> rows = disk.ReadIfExists(File, AddressBook.RowsMax * RowSize);
            for (; rows.Length >= RowSize; rows = rows[RowSize..])
            {
                var node = new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(rows));
                _peers = [.. _peers, (node, BinaryPrimitives.ReadUInt64LittleEndian(rows[sizeof(ulong)..]))];
            }
        }
        catch (DiskException)
        {
            // The next handshakes rewrite the file.
        }
    }

    /// <inheritdoc cref="IPeers.Supports"/>
    internal bool? Supports(NodeId node, ulong feature) =>
        Find(node) is { } features ? (features & feature) != 0 : null;

    internal void Record(NodeId node, ulong features)
    {
        features &= WireFeatures.All;
        if (Find(node) == features)
        {
            return;
        }

        lock (_gate)
        {
            _peers = [.. _peers.Where(peer => peer.Node != node).TakeLast(AddressBook.RowsMax - 1), (node, features)];
            byte[] rows = new byte[_peers.Length * RowSize];
            var writer = new WireWriter(rows);
            foreach ((NodeId peer, ulong known) in _peers)
            {
                writer.Write(peer.Value);
                writer.Write(known);
            }

            try
            {
                _disk.ReplaceRootFile(File, rows);
            }
            catch (DiskException)
            {
                // A node must be able to connect on a full disk.
            }
        }
    }

    private ulong? Find(NodeId node) =>
        _peers.Where(peer => peer.Node == node).Select(static peer => (ulong?)peer.Features).FirstOrDefault();
}
