using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The incarnation and log extent that a peer has reported. Kept until this process exits, even after the connection
/// closes.
/// </summary>
/// <remarks>
/// A peer that later reports an earlier incarnation or a shorter log has an older copy of its data directory, or a disk
/// that lost acknowledged writes. Such a peer has forgotten votes and acknowledgments.
/// </remarks>
internal sealed class PeerRecord(Incarnation incarnation, LogExtent log, NodeAddress? advertised)
{
    private ulong _durable = log.Durable;
    private long _heardAt;

    internal NodeInstance Instance => new(incarnation, log.Start);

    internal NodeAddress? Advertised => advertised;

    /// <summary>The timestamp at which bytes were last received from the peer.</summary>
    internal long HeardAt
    {
        get => Volatile.Read(ref _heardAt);
        set => Volatile.Write(ref _heardAt, value);
    }

    internal void RecordDurable(ulong batch) =>
        Volatile.Write(ref _durable, Math.Max(batch, Volatile.Read(ref _durable)));

    /// <summary>
    /// Returns null if the handshake is consistent with the peer's earlier reports, whether or not the peer has
    /// restarted. Otherwise returns a refusal, because the peer's data directory is stale.
    /// </summary>
    internal HelloRefusal? Validate(Hello hello)
    {
        if (hello.Incarnation < incarnation)
        {
            return new HelloRefusal(
                RefusalCode.EarlierLife,
                hello.Incarnation.Value,
                incarnation.Value,
                $"{hello.Node} connected as incarnation {hello.Incarnation}, but the later incarnation "
                    + $"{incarnation} was already seen."
            );
        }

        if (hello.Incarnation == incarnation && hello.Log.Start != log.Start && hello.Log.Start != 0 && log.Start != 0)
        {
            return new HelloRefusal(
                RefusalCode.OlderLog,
                hello.Log.Durable,
                Volatile.Read(ref _durable),
                $"{hello.Node} started incarnation {incarnation} a second time, so its data directory is an older copy."
            );
        }

        // A node appends to the log at startup, before any handshake, which could hide missing log batches. So for a
        // new incarnation, compare the log as found at startup. For an incarnation that is only reconnecting, compare
        // the current log.
        ulong reached = Volatile.Read(ref _durable);
        ulong reported = hello.Incarnation > incarnation ? hello.Log.Found : hello.Log.Durable;
        bool isOlder = reported < reached || (hello.Incarnation == incarnation && hello.Log.Found != log.Found);
        return hello.Log != default && log != default && isOlder && !Planted.OlderLogTaken
            ? new HelloRefusal(
                RefusalCode.OlderLog,
                reported,
                reached,
                $"The log of {hello.Node} ends at batch {reported}, but had previously reached batch {reached}. "
                    + "The node's data directory is an older copy."
            )
            : null;
    }
}
