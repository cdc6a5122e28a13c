using System.Buffers;
using System.IO.Pipelines;
using Graft.Consensus;

namespace Graft.Network.Tests.Links;

/// <summary>Tests authentication during the handshake (docs/internals/security.md, 4).</summary>
public sealed class LoginTests
{
    private static readonly string Secret = new('s', 40);
    private static readonly string Other = new('o', 40);

    [Fact]
    public void Two_nodes_that_know_the_secret_prove_it_to_each_other() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, TestHost caller) = await town.StartAsync(1);
            (_, TestHost host) = await town.StartAsync(2);
            caller.Credential = Credential.OfSecret(Secret);
            host.Logins = new TestLogins(Secret);
            Hello? seen = null;
            host.Judgement = hello =>
            {
                seen = hello;
                return null;
            };

            one.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));

            await town.World.UntilAsync(() => one.Peer(new NodeId(2)).Status.IsConnected, "they are connected");
            Assert.NotNull(seen?.ProvedBy);
            Assert.Equal((LoginKind.Secret, Credential.SecretId(Secret)), (seen.Login!.Kind, seen.Login.Name));
        });

    [Fact]
    public void A_wrong_secret_is_refused_and_a_node_that_knows_none_isn_t_talked_to() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, TestHost caller) = await town.StartAsync(1);
            (_, TestHost strict) = await town.StartAsync(2);
            await town.StartAsync(3);
            caller.Credential = Credential.OfSecret(Other);
            strict.Logins = new TestLogins(Secret);

            one.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));
            one.SetAddress(new NodeId(3), TestNetwork.AddressOf(3));

            await town.World.UntilAsync(
                () =>
                    one.Peer(new NodeId(2)).Status.LastError.Length > 0
                    && one.Peer(new NodeId(3)).Status.LastError.Length > 0,
                "both have failed"
            );
            Assert.Contains(
                "The cluster secret doesn't match.",
                one.Peer(new NodeId(2)).Status.LastError,
                StringComparison.Ordinal
            );
            Assert.Contains("didn't prove", one.Peer(new NodeId(3)).Status.LastError, StringComparison.Ordinal);
        });

    [Fact]
    public void A_proof_cannot_be_replayed_on_another_connection() =>
        TestNetwork.Play(async town =>
        {
            (_, TestHost host) = await town.StartAsync(2);
            host.Logins = new TestLogins(Secret);
            Hello hello = RawPeer.PeerHello with { Login = Credential.OfSecret(Secret).NewLogin() };

            byte[] proof;
            await using (RawPeer first = await RawPeer.GreetAsync(town, 2, hello))
            {
                Assert.Equal(FrameType.Challenge, first.Reader.Header.Type);
                proof = ProofFor(hello, first.Reader.Body.ToArray());
                await first.SendAsync(RawPeer.Frame(FrameType.Proof, 0, proof));
                Assert.True(await first.Reader.MoveNextAsync());
                Assert.Equal(FrameType.Welcome, first.Reader.Header.Type);
            }

            await using RawPeer second = await RawPeer.GreetAsync(town, 2, hello);
            await second.SendAsync(RawPeer.Frame(FrameType.Proof, 0, proof));

            Assert.True(await second.Reader.MoveNextAsync());
            Assert.Equal(RefusalCode.Unauthorized, second.Refusal().Code);
        });

    /// <summary>
    /// A relay advertises its own address, gets dialed there, and forwards everything to a real member.
    /// </summary>
    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void A_proof_bound_to_an_address_cannot_be_relayed(bool isForAddress, int letIn) =>
        TestNetwork.Play(async town =>
        {
            (_, TestHost host) = await town.StartAsync(2);
            host.Logins = new TestLogins(Secret);
            int seen = 0;
            host.Judgement = hello =>
            {
                seen += hello.ProvedBy is null ? 0 : 1;
                return null;
            };
            var there = new NodeAddress("relay", 1);
            await using IListener listener = await town.Network.At("relay").ListenAsync(there, CancellationToken.None);
            Task relaying = RelayAsync(town, listener);
            var caller = new CallConnectionOptions
            {
                Credential = Credential.OfSecret(Secret),
                BindsProofToAddress = isForAddress,
            };

            Exception? failure = await Record.ExceptionAsync(async () =>
            {
                await using CallConnection opened = await CallConnection.OpenAsync(
                    caller,
                    town.Network.At("new"),
                    there,
                    town.World.Time,
                    CancellationToken.None
                );
            });
            await relaying;

            Assert.Equal(letIn, seen);
            Assert.Equal(isForAddress, failure is HelloRefusedException { Refusal.Code: RefusalCode.Unauthorized });
        });

    [Fact]
    public void A_bound_proof_is_accepted_by_its_target_but_not_by_an_older_version() =>
        TestNetwork.Play(async town =>
        {
            (_, TestHost host) = await town.StartAsync(2);
            host.Logins = new TestLogins(Secret);
            var caller = new CallConnectionOptions
            {
                Credential = Credential.OfSecret(Secret),
                BindsProofToAddress = true,
            };

            await using CallConnection opened = await CallConnection.OpenAsync(
                caller,
                town.Network.At("new"),
                TestNetwork.AddressOf(2),
                town.World.Time,
                CancellationToken.None
            );

            Assert.Equal(new NodeId(2), opened.Server.Node);
            var verifier = Verifier.OfSecret(Secret);
            LoginKeys keys = caller.Credential.KeysFor([], 1);
            byte[] proof = keys.Prove(Challenge.Transcript(ConnectionKind.Call, [1], [2], TestNetwork.AddressOf(2)));
            Assert.False(verifier.Accepts(proof, Challenge.Transcript(ConnectionKind.Call, [1], [2])));
        });

    [Fact]
    public void A_missing_or_invalid_proof_is_rejected() =>
        TestNetwork.Play(async town =>
        {
            (_, TestHost host) = await town.StartAsync(2);
            host.Logins = new TestLogins(Secret);
            Hello hello = RawPeer.PeerHello with { Login = Credential.OfSecret(Secret).NewLogin() };
            foreach (
                byte[] instead in new[]
                {
                    RawPeer.Frame(FrameType.Proof, 0, []),
                    RawPeer.Frame(FrameType.Proof, 0, new byte[32]),
                    RawPeer.Frame(FrameType.Ping, 1, []),
                }
            )
            {
                await using RawPeer raw = await RawPeer.GreetAsync(town, 2, hello);
                await raw.SendAsync(instead);

                Assert.True(await raw.Reader.MoveNextAsync());
                Assert.Equal(RefusalCode.Unauthorized, raw.Refusal().Code);
            }
        });

    [Fact]
    public void A_connection_that_closes_before_its_proof_is_not_reported_as_a_wrong_secret() =>
        TestNetwork.Play(async town =>
        {
            (_, TestHost host) = await town.StartAsync(2);
            host.Logins = new TestLogins(Secret);
            Hello hello = RawPeer.PeerHello with { Login = Credential.OfSecret(Secret).NewLogin() };

            await using (RawPeer raw = await RawPeer.GreetAsync(town, 2, hello))
            {
                Assert.Equal(FrameType.Challenge, raw.Reader.Header.Type);
            }

            await town.World.UntilAsync(() => host.Events.Count > 0, "the handshake is reported");
            Assert.DoesNotContain(host.Events, static what => what.Kind == NetworkEventKind.HelloRefused);
            Assert.Contains(
                "during authentication",
                host.Only(NetworkEventKind.HelloIncomplete).Text,
                StringComparison.Ordinal
            );
        });

    [Fact]
    public void A_login_round_trips_and_a_truncated_one_is_ignored()
    {
        byte[] bytes = new byte[WireLimits.HelloBytesMax];
        Hello hello = RawPeer.PeerHello with { Login = Credential.OfUser("ada ü", "x").NewLogin() };
        int length = HelloCodec.Write(hello, bytes);

        Assert.Equal(hello, HelloCodec.TryReadHello(hello.Kind, bytes.AsSpan(0, length)));
        Assert.Null(HelloCodec.TryReadHello(hello.Kind, bytes.AsSpan(0, length - 1))!.Login);
        Hello bound = hello with { Target = new NodeAddress("a", 1) };
        Assert.Equal(bound, HelloCodec.TryReadHello(hello.Kind, bytes.AsSpan(0, HelloCodec.Write(bound, bytes))));
        var welcome = new Welcome
        {
            Version = 1,
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Proof = new byte[32],
        };
        Assert.Equal(32, HelloCodec.TryReadWelcome(bytes.AsSpan(0, HelloCodec.Write(welcome, bytes)))!.Proof.Length);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_proof_is_neither_the_client_key_nor_its_stored_hash()
    {
        Credential credential = Credential.OfUser("ada", "correct horse");
        Verifier verifier = Verifier.OfPassword("correct horse");
        var challenge = Challenge.Of(verifier);
        LoginKeys keys = credential.KeysFor(challenge.Salt, challenge.Iterations);
        byte[] transcript = Challenge.Transcript(ConnectionKind.Call, [1], challenge.Encode());

        byte[] proof = keys.Prove(transcript);

        Assert.True(verifier.Accepts(proof, transcript));
        Assert.False(verifier.Accepts(proof, Challenge.Transcript(ConnectionKind.Peer, [1], challenge.Encode())));
        Assert.NotEqual(keys.Client, proof);
        Assert.NotEqual(verifier.ClientHash.ToArray(), proof);
    }

    [Fact]
    public void A_challenge_with_too_few_or_too_many_iterations_is_rejected()
    {
        Credential credential = Credential.OfUser("ada", "correct horse");

        Assert.Throws<IOException>(() => credential.KeysFor([1], iterations: 1));
        Assert.Throws<IOException>(() => credential.KeysFor([1], iterations: int.MaxValue));
    }

    // Forwards one direction by hand, because the pipes' built-in copy leaves the test's scheduling context.
    private static async Task PassAsync(PipeReader from, PipeWriter to)
    {
        while (true)
        {
            System.IO.Pipelines.ReadResult read = await from.ReadAsync(CancellationToken.None);
            foreach (ReadOnlyMemory<byte> piece in read.Buffer)
            {
                await to.WriteAsync(piece, CancellationToken.None);
            }

            from.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted)
            {
                return;
            }
        }
    }

    // Relays one connection to node 2 until it closes.
    private static async Task RelayAsync(TestNetwork town, IListener listener)
    {
        await using IConnection dialed = (await listener.AcceptAsync(CancellationToken.None))!;
        await using IConnection passed = await town
            .Network.At("relay")
            .ConnectAsync(TestNetwork.AddressOf(2), CancellationToken.None);
        Task back = PassAsync(passed.Input, dialed.Output);
        await Record.ExceptionAsync(() => PassAsync(dialed.Input, passed.Output));
        passed.Abort();
        await Record.ExceptionAsync(() => back);
    }

    private static byte[] ProofFor(Hello hello, byte[] body)
    {
        Challenge challenge = Challenge.TryRead(body)!;
        byte[] said = new byte[WireLimits.HelloBytesMax];
        int length = HelloCodec.Write(hello, said);
        return Credential
            .OfSecret(Secret)
            .KeysFor(challenge.Salt, challenge.Iterations)
            .Prove(Challenge.Transcript(hello.Kind, said.AsSpan(0, length), body));
    }

    private sealed class TestLogins(string secret) : ILogins
    {
        private readonly Verifier _verifier = Verifier.OfSecret(secret);

        public bool Asks(Login login) => true;

        public Verifier? Find(Login login, string remote) => _verifier;

        public void Tell(Login login, string remote, bool isProved) { }
    }
}
