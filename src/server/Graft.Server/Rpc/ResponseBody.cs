using System.Buffers;
using Graft.Network;

namespace Graft.Server;

/// <summary>Collects an HTTP handler's response for a gRPC message, within the node's memory budget.</summary>
internal sealed class ResponseBody : PlainStream
{
    public override bool CanWrite => true;

    internal MeteredBuffer Buffer { get; } = new();

    public override void Write(ReadOnlySpan<byte> buffer) => Buffer.Write(buffer);

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
