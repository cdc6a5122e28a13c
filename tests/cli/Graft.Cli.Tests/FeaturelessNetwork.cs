using System.Buffers;
using System.IO.Pipelines;
using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>A client's network on which no node announces features, like the releases up to 0.6.0.</summary>
/// <param name="inner">The network that carries the connections.</param>
/// <param name="hidesStart">Whether the nodes also send no start number, like the releases up to 0.4.0.</param>
internal sealed class FeaturelessNetwork(INetwork inner, bool hidesStart) : INetwork
{
    public async ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation)
    {
        IConnection connection = await inner.ConnectAsync(address, cancellation);
        var received = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        _ = RelayAsync(connection.Input, received.Writer);
        return new Relayed(connection, received.Reader);
    }

    public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
        inner.ListenAsync(address, cancellation);

    private async Task RelayAsync(PipeReader source, PipeWriter target)
    {
        try
        {
            // The node sends the welcome in one write, and nothing else before the first request.
            for (bool isFirst = true; ; isFirst = false)
            {
                ReadResult read = await source.ReadAsync(CancellationToken.None);
                byte[] bytes = read.Buffer.ToArray();
                source.AdvanceTo(read.Buffer.End);
                await target.WriteAsync(isFirst ? Rewrite(bytes) : bytes, CancellationToken.None);
                if (read.IsCompleted || read.IsCanceled)
                {
                    return;
                }
            }
        }
        catch (Exception closed) when (closed is IOException or InvalidOperationException)
        {
            // The client notices the closed connection when it reads.
        }
        finally
        {
            await target.CompleteAsync();
        }
    }

    private byte[] Rewrite(byte[] frame)
    {
        if (!FrameHeader.TryRead(frame, out FrameHeader header, out _) || header.Type != FrameType.Welcome)
        {
            return frame;
        }

        Welcome welcome = HelloCodec.TryReadWelcome(frame.AsSpan(FrameHeader.Size))!;
        byte[] rewritten = new byte[frame.Length];
        int length = HelloCodec.Write(
            welcome with
            {
                Features = 0,
                Start = hidesStart ? 0 : welcome.Start,
            },
            rewritten.AsSpan(FrameHeader.Size)
        );
        FrameHeader.Write(rewritten, header.Type, length, header.Id);
        FrameHeader.Seal(rewritten.AsSpan(0, FrameHeader.Size + length));
        return rewritten[..(FrameHeader.Size + length)];
    }

    private sealed class Relayed(IConnection inner, PipeReader input) : IConnection
    {
        public PipeReader Input => input;

        public PipeWriter Output => inner.Output;

        public string RemoteName => inner.RemoteName;

        public IReadOnlyList<string> PeerNames => inner.PeerNames;

        public void Abort() => inner.Abort();

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
