using System.Net;
using System.Net.Sockets;
using Graft.Consensus;
using Graft.Network.Tests.Codecs;
using Graft.Network.Tests.Links;
using Graft.Testing;

namespace Graft.Network.Tests.Sockets;

/// <summary>Tests with real loopback sockets on ephemeral ports. Operations that hang are cancelled.</summary>
public sealed class SocketTests : IDisposable
{
    // These tests aren't about timing, and a handshake can be slow on a busy machine.
    private static readonly TimeSpan Patience = HangLimit.Duration;

    private readonly CancellationTokenSource _cut = new(2 * Patience);

    public void Dispose() => _cut.Dispose();

    [Fact]
    public async Task Messages_calls_and_refusals_pass_over_plain_sockets() => await TalkAsync(null, null);

    [Fact]
    public async Task Messages_calls_and_refusals_pass_over_mutual_tls()
    {
        using var certificates = new Certificates();
        await TalkAsync(certificates.For("node-1"), certificates.For("node-2"));
    }

    [Theory] // the three pairings during a rolling migration from plaintext to TLS
    [InlineData("plain", "both")]
    [InlineData("both", "both")]
    [InlineData("both", "tls")]
    [Trait("Tier", "All")]
    public async Task Nodes_talk_while_their_cluster_changes_over_to_tls(string first, string second)
    {
        using var certificates = new Certificates();
        TlsOptions? Of(string how, string name) =>
            how == "plain"
                ? null
                : certificates.For(name) with
                {
                    RequiresClientCertificate = false,
                    AllowsPlain = how == "both",
                };

        await TalkAsync(Of(first, "node-1"), Of(second, "node-2"));
    }

    [Fact]
    public async Task Optional_tls_is_used_where_possible_and_still_verifies_certificates()
    {
        using var certificates = new Certificates();
        using var others = new Certificates();
        var policy = new TestHost();
        TlsOptions both = certificates.For("node-1") with { RequiresClientCertificate = false, AllowsPlain = true };
        await using Endpoint two = await StartAsync(2, policy, both);

        await using CallConnection calls = await OpenAsync(
            new SocketNetwork(new SocketNetworkOptions { Tls = both }),
            two
        );
        Assert.True(calls.Server.Node == new NodeId(2));

        var misled = new SocketNetwork(
            new SocketNetworkOptions { Tls = both with { AuthorityPath = others.AuthorityPath } }
        );
        IOException untrusted = await Assert.ThrowsAnyAsync<IOException>(() => OpenAsync(misled, two));
        Assert.Contains("The TLS handshake with", untrusted.Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() =>
            new SocketNetwork(new SocketNetworkOptions { Tls = both with { RequiresClientCertificate = true } })
        );
    }

    [Fact]
    public async Task The_node_sees_the_names_in_the_client_certificate()
    {
        using var certificates = new Certificates();
        var policy = new TestHost();
        await using Endpoint two = await StartAsync(2, policy, certificates.For("node-2"));
        var network = new SocketNetwork(new SocketNetworkOptions { Tls = certificates.For("node-1") });

        await using CallConnection calls = await OpenAsync(network, two);

        Assert.Equal(["node-1", "localhost", "127.0.0.1", "node-1"], policy.PeerNames);
    }

    [Fact]
    public async Task A_connection_without_a_trusted_certificate_is_rejected()
    {
        using var certificates = new Certificates();
        using var others = new Certificates();
        await using Endpoint two = await StartAsync(2, new TestHost(), certificates.For("node-2"));

        var stranger = new SocketNetwork(
            new SocketNetworkOptions { Tls = others.For("node-1") with { AuthorityPath = certificates.AuthorityPath } }
        );
        await Assert.ThrowsAnyAsync<IOException>(() => OpenAsync(stranger, two));
        var trusting = new SocketNetwork(
            new SocketNetworkOptions { Tls = certificates.For("node-3") with { AuthorityPath = others.AuthorityPath } }
        );
        await Assert.ThrowsAnyAsync<IOException>(() => OpenAsync(trusting, two));
        await Assert.ThrowsAnyAsync<IOException>(() => OpenAsync(new SocketNetwork(), two));
        var misled = new SocketNetwork(
            new SocketNetworkOptions { Tls = certificates.For("node-1") with { ServerName = "elsewhere" } }
        );
        await Assert.ThrowsAnyAsync<IOException>(() => OpenAsync(misled, two));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_dialer_recognizes_TLS_on_only_one_side(bool nodeUsesTls)
    {
        using var certificates = new Certificates();
        TlsOptions tls = certificates.For("node");
        await using Endpoint two = await StartAsync(2, new TestHost(), nodeUsesTls ? tls : null);
        var network = new SocketNetwork(new SocketNetworkOptions { Tls = nodeUsesTls ? null : tls });

        TlsMismatchException failure = await Assert.ThrowsAsync<TlsMismatchException>(() => OpenAsync(network, two));

        Assert.Equal(nodeUsesTls ? TlsMismatch.NodeRequiresTls : TlsMismatch.NodeHasNoTls, failure.Mismatch);
    }

    [Fact]
    public async Task A_dialer_recognizes_that_a_client_certificate_is_required()
    {
        using var certificates = new Certificates();
        TlsOptions tls = certificates.For("node");
        await using Endpoint strict = await StartAsync(2, new TestHost(), tls);
        await using Endpoint lenient = await StartAsync(
            2,
            new TestHost(),
            tls with
            {
                RequiresClientCertificate = false,
            }
        );
        var network = new SocketNetwork(
            new SocketNetworkOptions { Tls = new TlsOptions { AuthorityPath = certificates.AuthorityPath } }
        );

        TlsMismatchException failure = await Assert.ThrowsAsync<TlsMismatchException>(() => OpenAsync(network, strict));
        await using IConnection accepted = await network.ConnectAsync(lenient.ListenAddress, _cut.Token);

        Assert.Equal(TlsMismatch.NoClientCertificate, failure.Mismatch);
        Assert.False(((ITlsClientConnection)accepted).LacksRequestedCertificate);
    }

    [Fact]
    public async Task A_certificate_that_changes_counts_from_the_next_handshake_on()
    {
        using var certificates = new Certificates();
        var events = new List<string>();
        TlsOptions tls = certificates.For("node-2");
        await using Endpoint two = await StartAsync(2, new TestHost(), tls, what => events.Add(what.Text));
        SocketNetwork Caller(string expected) =>
            new(new SocketNetworkOptions { Tls = certificates.For("node-1") with { ServerName = expected } });
        await using CallConnection before = await OpenAsync(Caller("node-2"), two);

        certificates.Write("node-2", "renewed");

        await using (CallConnection after = await OpenAsync(Caller("renewed"), two))
        {
            Assert.Contains(events, text => text.Contains("CN=renewed", StringComparison.Ordinal));
        }

        await Assert.ThrowsAnyAsync<IOException>(() => OpenAsync(Caller("node-2"), two));
        Assert.Equal(
            1,
            (await before.CallAsync(1, new GroupId(1), default, TimeSpan.FromSeconds(30), _cut.Token)).Status
        );

        // Half written, as during a copy.
        await File.WriteAllTextAsync(tls.CertificatePath!, "-----BEGIN CERTIFICATE-----\nMIIB", _cut.Token);
        await using CallConnection still = await OpenAsync(Caller("renewed"), two);
        Assert.Contains(events, text =>
            text.Contains("the previous certificate remains in use", StringComparison.Ordinal)
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_certificate_without_a_subject_is_reported_by_its_names()
    {
        using var certificates = new Certificates();
        var events = new List<string>();
        await using Endpoint two = await StartAsync(2, new TestHost(), certificates.For("node-2"), what =>
            events.Add(what.Text)
        );
        var network = new SocketNetwork(new SocketNetworkOptions { Tls = certificates.For("node-1") });
        await using CallConnection before = await OpenAsync(network, two);

        certificates.WriteWithoutSubject("node-2", "renewed");

        await using CallConnection after = await OpenAsync(network, two);
        Assert.Contains(events, static text =>
            text.Contains("Reloaded the certificate", StringComparison.Ordinal)
            && text.Contains(": renewed, localhost, 127.0.0.1, valid until 20", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task A_certificate_reload_is_reported_to_the_node_even_if_another_listener_throws()
    {
        using var certificates = new Certificates();
        var host = new TestHost();
        TlsOptions tls = certificates.For("node-2");
        await using Endpoint two = await StartAsync(2, host, tls, _ => throw new NotSupportedException("a full log"));
        var network = new SocketNetwork(new SocketNetworkOptions { Tls = certificates.For("node-1") });
        await using CallConnection before = await OpenAsync(network, two);

        certificates.Write("node-2", "renewed");

        await using CallConnection after = await OpenAsync(network, two);
        Assert.Contains("CN=renewed", host.Only(NetworkEventKind.Certificate).Text, StringComparison.Ordinal);
        Assert.Empty(host.Faults);
    }

    [Fact]
    public async Task A_file_without_its_key_changes_nothing()
    {
        using var certificates = new Certificates();
        var host = new TestHost();
        TlsOptions tls = certificates.For("node-2");
        certificates.WritePacked("node-2", "node-2", hasKey: true);
        await using Endpoint two = await StartAsync(2, host, tls);
        var network = new SocketNetwork(new SocketNetworkOptions { Tls = certificates.For("node-1") });
        await using CallConnection before = await OpenAsync(network, two);

        certificates.WritePacked("node-2", "other", hasKey: false);

        await using CallConnection after = await OpenAsync(network, two);
        Assert.Contains(
            "the previous certificate remains in use",
            host.Only(NetworkEventKind.Certificate).Text,
            StringComparison.Ordinal
        );
        Assert.Empty(host.Faults);
    }

    [Fact] // some tools write an 8-byte network in place of a 4-byte address
    public async Task A_certificate_with_unreadable_names_fails_only_its_own_connection()
    {
        using var certificates = new Certificates();
        var host = new TestHost();
        await using Endpoint two = await StartAsync(2, host, certificates.For("node-2"));
        TlsOptions odd = certificates.For("node-1");
        certificates.WriteWithNames("node-1", [0x30, 0x0A, 0x87, 0x08, 10, 0, 0, 0, 255, 0, 0, 0]);

        await Assert.ThrowsAnyAsync<IOException>(() =>
            OpenAsync(new SocketNetwork(new SocketNetworkOptions { Tls = odd }), two)
        );

        await host.WaitAsync(() => host.Events.Count + host.Faults.Count > 0, _cut.Token);
        host.Only(NetworkEventKind.HelloIncomplete);
        Assert.Empty(host.Faults);
        await using CallConnection other = await OpenAsync(
            new SocketNetwork(new SocketNetworkOptions { Tls = certificates.For("node-3") }),
            two
        );
    }

    [Fact]
    public async Task Connect_and_listen_failures_have_readable_messages()
    {
        var network = new SocketNetwork();
        await using IListener listener = await network.ListenAsync(new NodeAddress("127.0.0.1", 0), _cut.Token);
        NodeAddress taken = listener.Address;

        IOException used = await Assert.ThrowsAsync<IOException>(() => network.ListenAsync(taken, _cut.Token).AsTask());
        Assert.StartsWith($"Can't listen on {taken}: ", used.Message, StringComparison.Ordinal);

        // Reserve a port without listening on it.
        using var bound = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        bound.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var silent = NodeAddress.Parse($"{bound.LocalEndPoint}");
        IOException nobody = await Assert.ThrowsAsync<IOException>(() =>
            network.ConnectAsync(silent, _cut.Token).AsTask()
        );
        Assert.StartsWith($"Can't connect to {silent}: ", nobody.Message, StringComparison.Ordinal);
        await listener.DisposeAsync();
        Assert.Null(await listener.AcceptAsync(_cut.Token));
    }

    private async Task TalkAsync(TlsOptions? first, TlsOptions? second)
    {
        var hosts = new[] { new TestHost(), new TestHost() };
        await using Endpoint one = await StartAsync(1, hosts[0], first);
        await using Endpoint two = await StartAsync(2, hosts[1], second);
        one.SetAddress(new NodeId(2), two.ListenAddress);
        two.SetAddress(new NodeId(1), one.ListenAddress);
        foreach (TestHost host in hosts)
        {
            await host.WaitAsync(() => host.Connected.Count == 1, _cut.Token);
        }

        for (ulong i = 1; i <= 500; i++)
        {
            Assert.True(
                one.Peer(new NodeId(2))
                    .Send(new GroupId(1), TestNetwork.Append(1, 2, i, 2), TestNetwork.Entries(2, 1000))
            );
            Assert.True(two.Peer(new NodeId(1)).Send(new GroupId(1), TestNetwork.Heartbeat(2, 1, i), []));
        }

        await hosts[1].WaitAsync(() => hosts[1].Messages.Count == 500, _cut.Token);
        await hosts[0].WaitAsync(() => hosts[0].Messages.Count == 500, _cut.Token);
        Assert.Equal(
            Enumerable.Range(1, 500).Select(i => (ulong)i),
            hosts[1].Messages.Select(each => each.Message.Entry.Index.Value)
        );
        byte[] large = RandomMessages.Bytes(new SeededRandom(3), 1 << 20);
        CallReply reply = await one.CallAsync(
            new NodeId(2),
            5,
            new GroupId(1),
            large,
            TimeSpan.FromSeconds(30),
            1,
            _cut.Token
        );
        Assert.True(large.AsSpan().SequenceEqual(reply.Body.Span));

        hosts[0].Judgement = _ => new HelloRefusal(RefusalCode.Unauthorized, 0, 0, "Not you.");
        var network = new SocketNetwork(new SocketNetworkOptions { Tls = second });
        HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(() => OpenAsync(network, one));
        Assert.Equal("Not you.", refused.Refusal.Text);
        Assert.All(hosts, host => Assert.Empty(host.Faults));
    }

    private async Task<Endpoint> StartAsync(
        ulong node,
        IEndpointHost host,
        TlsOptions? tls,
        Action<NetworkEvent>? happened = null
    )
    {
        var options = new EndpointOptions
        {
            Node = new NodeId(node),
            Incarnation = new Incarnation(1),
            Listen = new NodeAddress("127.0.0.1", 0),
            SilenceMax = Patience,
            HelloTimeout = Patience,
            ConnectTimeout = Patience,
        };
        var network = new SocketNetwork(new SocketNetworkOptions { Tls = tls, Happened = happened });
        var endpoint = new Endpoint(options, network, TimeProvider.System, new SeededRandom(node), host);
        await endpoint.StartAsync(_cut.Token);
        return endpoint;
    }

    private async Task<CallConnection> OpenAsync(SocketNetwork network, Endpoint endpoint) =>
        await CallConnection.OpenAsync(
            new CallConnectionOptions
            {
                SilenceMax = Patience,
                HelloTimeout = Patience,
                ConnectTimeout = Patience,
            },
            network,
            endpoint.ListenAddress,
            TimeProvider.System,
            _cut.Token
        );
}
