using System.IO.Pipelines;
using System.Net;
using Graft.Network;
using Graft.Network.Tests.Sockets;
using Graft.Testing;

namespace Graft.Server.Tests;

public sealed class TlsRejectionTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, "the client sent no certificate")]
    [InlineData(true, "the client certificate 'CN=app' .*(not signed by a trusted CA|NotSignatureValid)")]
    public async Task The_log_gives_the_address_and_the_reason(bool hasCertificate, string reason)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        using Certificates ours = new(),
            others = new();
        using var log = new KeptLog();
        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
            (options.Tls, options.LoggerFactory) = (ours.For("n1"), log)
        );
        TlsOptions tls = ours.For("app") with
        {
            CertificatePath = hasCertificate ? others.For("app").CertificatePath : null,
        };
        var client = new SocketNetwork(new SocketNetworkOptions { Tls = tls });

        await using IConnection connection = await client.ConnectAsync(server.Server.Address, cancellation);
        await Record.ExceptionAsync(async () => await connection.OpenAsync(cancellation));
        string plain = await server.Client.PostAsync("/db/execute", new string(' ', 4 << 20));

        Assert.StartsWith("400 This node requires TLS", plain, StringComparison.Ordinal);
        await log.ExpectAsync(1409, $@"127\.0\.0\.1:\d+ failed: {reason}");
        await log.ExpectAsync(1409, "the client does not use TLS");
        Assert.Equal(2, log.Lines.Count(static line => line.Id == 1409));
    }

    [Fact]
    public async Task A_rejection_that_precedes_the_hello_is_reported_as_a_closed_handshake()
    {
        await using var closed = new ClosedConnection();

        HandshakeClosedException failure = await Assert.ThrowsAsync<HandshakeClosedException>(async () =>
            await Dialer.DialAsync(
                closed,
                NodeAddress.Parse("node:1"),
                new Hello { Kind = ConnectionKind.Call },
                credential: null,
                HangLimit.Duration,
                HangLimit.Duration,
                new StillClock(),
                TestContext.Current.CancellationToken
            )
        );

        Assert.Equal("Broken pipe", failure.InnerException?.Message);
    }

    [Fact]
    public void Repeated_rejections_are_limited_per_minute()
    {
        var clock = new StillClock();
        List<string> lines = [];
        var log = new TlsRejectionLog(clock, lines.Add);

        for (int port = 0; port < 100; port++)
        {
            log.Record(new IPEndPoint(IPAddress.Loopback, port), "the same");
        }

        Assert.Single(lines);
        clock.Advance(TimeSpan.FromMinutes(1));
        for (int i = 0; i < 100; i++)
        {
            log.Record(null, $"reason {i}");
        }

        Assert.Equal(1 + TlsRejectionLog.MessagesPerMinuteMax, lines.Count);
    }

    private sealed class ClosedConnection : INetwork, IConnection
    {
        private readonly Pipe _sent = new();

        public PipeReader Input { get; } = PipeReader.Create(Stream.Null);

        public PipeWriter Output => _sent.Writer;

        public string RemoteName => "node";

        public IReadOnlyList<string> PeerNames => [];

        public async ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation)
        {
            await _sent.Reader.CompleteAsync(new IOException("Broken pipe"));
            return this;
        }

        public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public void Abort() { }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
