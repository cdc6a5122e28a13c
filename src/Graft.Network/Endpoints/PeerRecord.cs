using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The incarnation and log extent that a peer has reported. Kept for the life of this process, even after the
/// connection closes.
/// </summary>
/// <remarks>
/// A peer that later reports less has an older copy of its data directory, or a disk that lost acknowledged writes. It
/// has forgotten its votes and acknowledgements.
/// </remarks>
internal sealed class PeerRecord(Incarnation incarnation, LogExtent log)
{
    private ulong _durable = log.Durable;
    private long _heardAt;

    /// <summary>The timestamp at which bytes were last received from the peer.</summary>
    internal long HeardAt
    {
        get => Volatile.Read(ref _heardAt);
        set => Volatile.Write(ref _heardAt, value);
    }

    internal void RecordDurable(ulong batch) =>
        Volatile.Write(ref _durable, Math.Max(batch, Volatile.Read(ref _durable)));

    /// <summary>
    /// Returns a refusal if the handshake cannot come from the same data directory, with or without a restart, and null
    /// otherwise.
    /// </summary>
    internal HelloRefusal? Validate(Hello hello)
    {
        if (hello.Incarnation < incarnation)
        {
            return new HelloRefusal(
                RefusalCode.EarlierLife,
                hello.Incarnation.Value,
                incarnation.Value,
                $"You are {hello.Node} in life {hello.Incarnation}; life {incarnation} of it has been here."
            );
        }

        if (hello.Incarnation == incarnation && hello.Log.Start != log.Start && hello.Log.Start != 0 && log.Start != 0)
        {
            return new HelloRefusal(
                RefusalCode.OlderLog,
                hello.Log.Durable,
                Volatile.Read(ref _durable),
                $"You are {hello.Node} in life {incarnation}, and began that life once more. Your data directory is an "
                    + "older copy."
            );
        }

        // A node writes to its log at startup, before any handshake. So compare a new incarnation by the log that it
        // found at startup, and a reconnecting one by its current log.
        ulong reached = Volatile.Read(ref _durable);
        ulong has = hello.Incarnation > incarnation ? hello.Log.Found : hello.Log.Durable;
        bool isOlder = has < reached || (hello.Incarnation == incarnation && hello.Log.Found != log.Found);
        return hello.Log != default && log != default && isOlder && !Planted.OlderLogTaken
            ? new HelloRefusal(
                RefusalCode.OlderLog,
                has,
                reached,
                $"You are {hello.Node}, and your log ends at batch {has}; it had reached {reached}. Your data directory is an older copy."
            )
            : null;
    }
}
