using System.Buffers;
using Graft.Consensus;

namespace Graft.Network.Tests.Links;

/// <summary>A byte-level connection peer that can send data no correct client would.</summary>
internal sealed class RawPeer : IAsyncDisposable
{
    private readonly IConnection _connection;

    private RawPeer(IConnection connection)
    {
        _connection = connection;
        Reader = new FrameReader(connection.Input);
    }

    internal FrameReader Reader { get; }

    internal static Hello PeerHello { get; } =
        new()
        {
            Kind = ConnectionKind.Peer,
            Features = WireFeatures.All,
            Cluster = new ClusterId(1),
            Node = new NodeId(9),
            Incarnation = new Incarnation(4),
            Expected = new NodeId(2),
        };

    internal static async Task<RawPeer> ConnectAsync(TestNetwork town, ulong node) =>
        new(await town.Network.At("raw").ConnectAsync(TestNetwork.AddressOf(node), CancellationToken.None));

    internal static async Task<RawPeer> GreetAsync(TestNetwork town, ulong node, Hello hello)
    {
        RawPeer raw = await ConnectAsync(town, node);
        await raw.SendAsync(Greeting(hello));
        await raw.Reader.MoveNextAsync();
        return raw;
    }

    internal static byte[] Greeting(Hello hello)
    {
        byte[] body = new byte[WireLimits.HelloBytesMax];
        int length = HelloCodec.Write(hello, body);
        byte[] preamble = new byte[Preamble.Size];
        Preamble.Write(preamble, hello.Kind);
        return [.. preamble, .. Frame(FrameType.Hello, 0, body[..length])];
    }

    internal static byte[] Frame(FrameType type, ulong id, byte[] body)
    {
        byte[] frame = new byte[FrameHeader.Size + body.Length];
        FrameHeader.Write(frame, type, body.Length, id);
        body.CopyTo(frame.AsSpan(FrameHeader.Size));
        FrameHeader.Seal(frame);
        return frame;
    }

    /// <summary>Creates a frame header without its body.</summary>
    internal static byte[] Announce(FrameType type, ulong id, int length)
    {
        byte[] header = new byte[FrameHeader.Size];
        FrameHeader.Write(header, type, length, id);
        FrameHeader.Seal(header);
        return header;
    }

    internal static byte[] Request(ulong id, ushort method, int length)
    {
        byte[] body = new byte[CallCodec.RequestHeadBytes + length];
        CallCodec.WriteRequest(body, method, new GroupId(3), 0, TimeSpan.FromMinutes(1));
        return Frame(FrameType.Request, id, body);
    }

    internal async Task SendAsync(byte[] bytes) => await _connection.Output.WriteAsync(bytes, CancellationToken.None);

    /// <summary>Decodes the last frame read as a handshake refusal.</summary>
    internal HelloRefusal Refusal()
    {
        Assert.Equal(FrameType.Refused, Reader.Header.Type);
        return HelloCodec.TryReadRefusal(Reader.Body.ToArray())!;
    }

    /// <summary>Reads the next response and returns its request id, status and body length.</summary>
    internal async Task<(ulong Id, ushort Status, long Length)> ResponseAsync()
    {
        Assert.True(await Reader.MoveNextAsync());
        Assert.Equal(FrameType.Response, Reader.Header.Type);
        ReadOnlySequence<byte> body = Reader.Body;
        Assert.True(CallCodec.TryReadResponse(body, out ushort status, out TimeSpan _));
        return (Reader.Header.Id, status, body.Length - CallCodec.ResponseHeadBytes);
    }

    /// <summary>Reads until the other side closes the connection.</summary>
    internal async Task<List<FrameType>> ReadToEndAsync()
    {
        var types = new List<FrameType>();
        while (await Reader.MoveNextAsync())
        {
            types.Add(Reader.Header.Type);
        }

        return types;
    }

    public ValueTask DisposeAsync() => _connection.DisposeAsync();
}
