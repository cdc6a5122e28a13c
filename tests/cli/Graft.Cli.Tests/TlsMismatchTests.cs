using Graft.Client;
using Graft.Network;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>A long-lived client whose nodes' certificates expire and are renewed, in virtual time.</summary>
public sealed class TlsMismatchTests
{
    private static readonly string[] Hosts = ["a", "b", "c"];
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    public void Calls_fail_early_while_all_certificates_are_expired_and_succeed_once_one_is_renewed() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            var network = new ExpiringNetwork(world);
            await using GraftClient client = Connect(world, network);
            await WriteAsync(client);
            network.Expire();
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));

            TimeSpan began = world.World.Time.Elapsed;
            GraftException[] failures =
            [
                await Assert.ThrowsAsync<RejectedException>(() => WriteAsync(client)),
                await Assert.ThrowsAsync<ReadFailedException>(() => ReadAsync(client)),
            ];
            Assert.All(failures, static failure => Assert.True(failure.IsTlsMismatch, failure.Message));
            Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, TimeSpan.FromSeconds(1));

            network.Expired.Remove("b");
            await world.World.DelayAsync(new ClientOptions { Seeds = [] }.BackOffMax);
            await ReadAsync(client);
            await WriteAsync(client);
        });

    [Fact]
    public void A_write_that_was_sent_before_the_certificates_expired_has_an_unknown_outcome() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            var network = new ExpiringNetwork(world);
            await using GraftClient client = Connect(world, network);
            await WriteAsync(client);
            await WriteAsync(client);
            world.Network.Cut("a", "b");
            world.Network.Cut("b", "c");
            world.Network.Cut("a", "c");

            Task write = WriteAsync(client);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(50));
            network.Expire();

            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() => write);
            UnknownOutcomeException unresolved = await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await client.ResolveAsync(unknown.Write, Timeout, CancellationToken.None)
            );
            Assert.False(unknown.IsTlsMismatch || unresolved.IsTlsMismatch);
            Assert.Contains("certificate has expired", unresolved.Message, StringComparison.Ordinal);
        });

    private static GraftClient Connect(MemoryCluster world, INetwork network) =>
        new(
            new ClientOptions { Seeds = [.. Hosts.Select(MemoryCluster.At)] },
            new ClientSeams
            {
                Network = network,
                Time = world.World.Time,
                Seed = 1,
            }
        );

    private static async Task WriteAsync(GraftClient client) =>
        await client.WriteAsync("x"u8.ToArray(), Timeout, CancellationToken.None);

    private static async Task ReadAsync(GraftClient client) =>
        await client.QueryAsync(default, default, Timeout, CancellationToken.None);

    private sealed class ExpiringNetwork(MemoryCluster world) : INetwork
    {
        internal HashSet<string> Expired { get; } = new(StringComparer.Ordinal);

        public ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation) =>
            Expired.Contains(address.Host)
                ? throw new TlsMismatchException(TlsMismatch.InvalidCertificate, $"{address} failed.")
                : world.Network.At("client").ConnectAsync(address, cancellation);

        public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
            throw new NotSupportedException();

        internal void Expire()
        {
            Expired.UnionWith(Hosts);
            Array.ForEach(Hosts, host => world.Network.Reset("client", host));
        }
    }
}
