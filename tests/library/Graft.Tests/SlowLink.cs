using System.Buffers;
using System.IO.Pipelines;
using Graft.Network;
using Graft.Tests.Support;

namespace Graft.Tests;

/// <summary>
/// A link with limited bandwidth in virtual time, shared by the data that all dialers send. Like a kernel, it accepts
/// megabytes from each connection without blocking.
/// </summary>
internal sealed class SlowLink(WorldContext world, int megabits)
{
    private const int PacketBytes = 16 << 10;

    // The position of the hello's feature bits (docs/internals/wire-format.md, section 3).
    private const int FeaturesAt = FrameHeader.Size + 4;

    private TimeSpan _freeAt;

    /// <summary>The bandwidth, in megabits per second.</summary>
    internal int Megabits { get; set; } = megabits;

    /// <summary>The delay that the link adds to each round trip.</summary>
    internal TimeSpan Latency { get; init; }

    /// <summary>Whether hellos announce only the features of release 0.5.0.</summary>
    internal bool IsOlderRelease { get; set; }

    internal long BytesSent { get; private set; }

    internal INetwork Around(INetwork network) => new SlowNetwork(this, network);

    private async Task RelayAsync(PipeReader input, IConnection target)
    {
        Task delivered = Task.CompletedTask;
        for (int packets = 0; await input.ReadAsync(CancellationToken.None) is { IsCanceled: false } read; packets++)
        {
            long length = Math.Min(read.Buffer.Length, packets == 0 ? Preamble.Size : PacketBytes);
            byte[] packet = read.Buffer.Slice(0, length).ToArray();
            input.AdvanceTo(read.Buffer.GetPosition(length));
            if (packets == 1 && IsOlderRelease)
            {
                packet[FeaturesAt] &= (byte)(byte.MaxValue ^ WireFeatures.CommandContracts ^ WireFeatures.Histories);
                FrameHeader.Seal(packet);
            }

            // Timers have a resolution of a millisecond, which must not count as idle time.
            TimeSpan earliest = world.Time.Elapsed - TimeSpan.FromMilliseconds(1);
            _freeAt = (_freeAt > earliest ? _freeAt : earliest) + TimeSpan.FromMicroseconds(length * 8.0 / Megabits);
            BytesSent += length;
            if (_freeAt - world.Time.Elapsed is { Ticks: > 0 } wait)
            {
                await world.DelayAsync(wait);
            }

            delivered = DeliverAsync(delivered, packet, target);
        }

        await input.CompleteAsync();
    }

    private async Task DeliverAsync(Task previous, byte[] packet, IConnection target)
    {
        await world.DelayAsync(Latency);
        await previous;
        try
        {
            await target.Output.WriteAsync(packet, CancellationToken.None);
        }
        catch (IOException)
        {
            // The dialer notices the closed connection when it reads.
        }
    }

    private sealed class SlowNetwork(SlowLink link, INetwork inner) : INetwork
    {
        public async ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation)
        {
            IConnection connection = await inner.ConnectAsync(address, cancellation);
            var buffer = new Pipe(new PipeOptions(pauseWriterThreshold: 4 << 20, resumeWriterThreshold: 3 << 20));
            _ = link.RelayAsync(buffer.Reader, connection);
            return new SlowConnection(connection, buffer);
        }

        public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
            inner.ListenAsync(address, cancellation);
    }

    private sealed class SlowConnection(IConnection inner, Pipe buffer) : IConnection
    {
        public PipeReader Input => inner.Input;

        public PipeWriter Output => buffer.Writer;

        public string RemoteName => inner.RemoteName;

        public IReadOnlyList<string> PeerNames => inner.PeerNames;

        public void Abort()
        {
            buffer.Reader.CancelPendingRead();
            inner.Abort();
        }

        public ValueTask DisposeAsync()
        {
            Abort();
            return inner.DisposeAsync();
        }
    }
}
