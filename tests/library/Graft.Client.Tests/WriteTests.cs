using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Tests;
using Graft.Tests.Support;

namespace Graft.Client.Tests;

public sealed class WriteTests
{
    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    [InlineData("c")]
    public void Any_member_will_do_as_a_seed(string seed) =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client(seed);

            Assert.Equal("1:x", await client.SayAsync("x"));
            Assert.Equal("2:y", await client.SayAsync("y"));

            Assert.Equal("x,y", await client.AskAsync());
            Assert.Equal(world.Leader.Cluster, client.Cluster);
        });

    [Fact]
    public void Unreachable_seeds_are_skipped() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("nobody", "nowhere", "c");

            Assert.Equal("1:x", await client.SayAsync("x"));
        });

    [Fact]
    public void One_connection_to_each_node_carries_all_calls() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            int before = world.Network.OpenConnections;
            await using GraftClient client = world.Client("a", "b", "c");
            await client.SayAsync("first");

            Task<string>[] writes = [.. Enumerable.Range(0, 50).Select(i => client.SayAsync($"c{i}"))];
            Task<string>[] reads = [.. Enumerable.Range(0, 50).Select(_ => client.AskAsync())];
            foreach (Task<string> each in writes.Concat(reads))
            {
                await each;
            }

            Assert.InRange(world.Network.OpenConnections - before, 1, 3);
            await client.DisposeAsync();
            await world.World.UntilAsync(
                () => world.Network.OpenConnections <= before,
                "the client's connections are closed"
            );
        });

    [Fact]
    public void Writes_continue_while_successive_leaders_are_stopped() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a", "b");
            int count = 0;
            for (int round = 0; round < 4; round++)
            {
                string stopped = world.NameOfLeader();
                Task<string>[] writes = [.. Enumerable.Range(0, 10).Select(i => client.SayAsync($"r{round}.{i}"))];
                await world.StopAsync(stopped);
                foreach (Task<string> write in writes)
                {
                    await write;
                    count++;
                }

                await world.StartAsync(stopped, "a", "b", "c");
                await world.SettleAsync();
            }

            TestMachine machine = world.Machines[world.NameOfLeader()];
            Assert.Equal(count, machine.Applied.Count);
            Assert.Equal(count, machine.Applied.Distinct().Count());
        });

    [Fact]
    public void A_transfer_is_followed_by_redirects() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a");
            await client.SayAsync("before");
            for (int i = 0; i < 6; i++)
            {
                NodeId target = world.Nodes.Values.ElementAt(i % 3).Id;
                if (world.Leader.Id != target)
                {
                    await client.TransferLeadershipAsync(target, default, CancellationToken.None);
                    await world.SettleAsync();
                }

                Assert.Equal(target, world.Leader.Id);
                Assert.Equal($"{i + 2}:t{i}", await client.SayAsync($"t{i}"));
            }
        });

    [Fact]
    public void The_only_write_of_a_client_is_the_only_entry_that_it_costs() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode node = await world.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromMinutes(20));
            LogIndex before = node.Group().Applied;

            GraftClient client = world.Client("a");
            await client.SayAsync("once");
            await client.DisposeAsync();
            Assert.Equal(before.Next, node.Group().Applied);

            // A client that writes again uses a session, which costs one entry to open and one to close.
            client = world.Client("client", chance: 99, static options => options, "a");
            await client.SayAsync("twice");
            await client.SayAsync("thrice");
            await client.DisposeAsync();
            Assert.Equal(before + 5, node.Group().Applied);
        });

    /// <summary>A client's first write has its own id. Later writes use the sequence numbers of a session.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(0)]
    [InlineData(2)]
    public void A_cancelled_write_is_settled_before_its_call_ends(int writesBefore) =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client(
                "client",
                static options => options with { SettlesCancelledWrites = true },
                "a",
                "b",
                "c"
            );
            for (int i = 0; i < writesBefore; i++)
            {
                await client.SayAsync($"before {i}");
            }

            int done = 0;
            for (int i = 0; i < 30; i++)
            {
                string command = $"cancelled {i}";
                using var over = new CancellationTokenSource(TimeSpan.FromMilliseconds(i), world.World.Time);
                bool isDone;
                try
                {
                    await client.WriteAsync(Encoding.UTF8.GetBytes(command), default, over.Token);
                    isDone = true;
                }
                catch (OperationCanceledException)
                {
                    isDone = false;
                }

                await client.SayAsync("behind it");
                Assert.Equal(isDone ? 1 : 0, world.TimesApplied(command));
                done += isDone ? 1 : 0;
            }

            Assert.InRange(done, 1, 29);
        });

    [Fact]
    public void A_cancelled_write_that_cannot_be_resolved_is_unknown() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client(
                "client",
                static options => options with { SettlesCancelledWrites = true },
                "a",
                "b",
                "c"
            );
            await client.SayAsync("before");
            await client.SayAsync("in a session");
            world.Network.Cut("a", "b");
            world.Network.Cut("b", "c");
            world.Network.Cut("a", "c");
            using var over = new CancellationTokenSource(TimeSpan.FromMilliseconds(50), world.World.Time);

            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await client.WriteAsync("lost"u8.ToArray(), default, over.Token)
            );

            world.Network.Heal("a", "b");
            world.Network.Heal("b", "c");
            world.Network.Heal("a", "c");
            await world.SettleAsync();
            int applied = world.TimesApplied("lost");
            bool isDone = true;
            try
            {
                await client.ResolveAsync(unknown.Write, default, CancellationToken.None);
            }
            catch (RejectedException)
            {
                isDone = false;
            }

            Assert.Equal(isDone ? 1 : 0, world.TimesApplied("lost"));
            Assert.InRange(applied, 0, 1);
        });

    [Fact]
    public void Without_a_quorum_a_write_ends_at_its_deadline_and_is_settled_later() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a", "b", "c");
            await client.SayAsync("before");
            await client.SayAsync("in a session");
            world.Network.Cut("a", "b");
            world.Network.Cut("b", "c");
            world.Network.Cut("a", "c");

            TimeSpan began = world.World.Time.Elapsed;
            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                client.SayAsync("lost", TimeSpan.FromSeconds(7))
            );
            Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.FromSeconds(6.9), TimeSpan.FromSeconds(7.1));

            began = world.World.Time.Elapsed;
            RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() =>
                client.SayAsync("nobody leads", TimeSpan.FromSeconds(3))
            );
            Assert.Equal(RejectReason.NoQuorum, rejected.Reason);
            Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.FromSeconds(2.9), TimeSpan.FromSeconds(3.1));

            world.Network.Heal("a", "b");
            world.Network.Heal("b", "c");
            world.Network.Heal("a", "c");
            bool isDone = await IsDoneAsync(client, unknown.Write);
            await client.SayAsync("after");
            Assert.Equal(isDone ? 1 : 0, world.TimesApplied("lost"));
            Assert.Equal(0, world.TimesApplied("nobody leads"));
        });

    [Fact]
    public void Another_cluster_is_refused_with_both_ids() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartAsync("a");
            var other = new ClusterId(4711);
            await using GraftClient client = world.Client("client", options => options with { Cluster = other }, "a");

            RejectedException write = await Assert.ThrowsAsync<RejectedException>(() => client.SayAsync("x"));
            RejectedException read = await Assert.ThrowsAsync<RejectedException>(() => client.AskAsync());

            Assert.Equal((RejectReason.OtherCluster, RejectReason.OtherCluster), (write.Reason, read.Reason));
            Assert.Contains(other.ToString(), write.Message, StringComparison.Ordinal);
            Assert.Contains(world.Nodes["a"].Cluster.ToString(), write.Message, StringComparison.Ordinal);
            Assert.Empty(world.Machines["a"].Applied);
        });

    [Fact]
    public void A_client_stays_with_the_first_cluster_it_reaches() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartAsync("a");
            await world.StartAsync("z");
            await using GraftClient client = world.Client("a", "z");
            await client.SayAsync("x");

            await world.StopAsync("a");
            await Assert.ThrowsAnyAsync<GraftException>(() => client.SayAsync("y", TimeSpan.FromSeconds(3)));

            Assert.Empty(world.Machines["z"].Applied);
        });

    [Fact] // I06
    public void A_session_that_expired_while_idle_is_replaced() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client(
                "client",
                static options => options with { SessionLifetime = TimeSpan.FromSeconds(4) },
                "a"
            );
            await using GraftClient other = world.Client("other", static options => options, "a");
            await client.SayAsync("one");
            world.CutOff("client");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            await other.SayAsync("two");
            world.HealAll("client");

            Assert.Equal("3:three", await client.SayAsync("three"));
            Assert.Equal("one,two,three", await client.AskAsync());
        });

    [Fact]
    public void An_idle_session_is_kept_alive() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client(
                "client",
                static options => options with { SessionLifetime = TimeSpan.FromSeconds(4) },
                "a"
            );
            await using GraftClient other = world.Client("other", static options => options, "a");
            await client.SayAsync("one");
            string leader = world.NameOfLeader();
            foreach (string follower in world.Nodes.Keys.Where(name => name != leader))
            {
                world.Network.Cut(leader, follower);
            }

            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                client.SayAsync("lost", TimeSpan.FromMilliseconds(100))
            );
            foreach (string follower in world.Nodes.Keys.Where(name => name != leader))
            {
                world.Network.Heal(leader, follower);
            }

            for (int i = 0; i < 20; i++)
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                await other.SayAsync($"o{i}");
            }

            // Five session lifetimes later, the group still knows the write's outcome.
            Assert.Equal(await IsDoneAsync(client, unknown.Write) ? 1 : 0, world.TimesApplied("lost"));
        });

    [Fact] // I09
    public void A_write_in_flight_when_its_session_expires_is_unknown_and_never_resent() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client(
                "client",
                static options => options with { SessionLifetime = TimeSpan.FromSeconds(4) },
                "a",
                "b",
                "c"
            );
            await using GraftClient other = world.Client("other", static options => options, "a");
            await client.SayAsync("one");

            Task<string> write = client.SayAsync("two", TimeSpan.FromMinutes(2));
            await world.World.UntilAsync(
                () => world.Machines.Values.Any(machine => machine.Applied.Contains("two")) || write.IsCompleted,
                "it is applied"
            );
            Task<string> cut = client.SayAsync("three", TimeSpan.FromMinutes(2));
            world.CutOff("client");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            await other.SayAsync("four");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await other.SayAsync("five");
            world.HealAll("client");

            await write;
            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() => cut);
            Assert.InRange(world.TimesApplied("three"), 0, 1);
            await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                client.ResolveAsync(unknown.Write, default, CancellationToken.None).AsTask()
            );
            await client.SayAsync("six");
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Writes_beyond_the_session_window_are_queued() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a");

            Task<string>[] writes =
            [
                .. Enumerable
                    .Range(0, 3 * WriteSession.SpanMax)
                    .Select(i => client.SayAsync($"c{i}", TimeSpan.FromMinutes(1))),
            ];
            foreach (Task<string> write in writes)
            {
                await write;
            }

            TestMachine machine = world.Machines[world.NameOfLeader()];
            Assert.Equal(writes.Length, machine.Applied.Count);
            Assert.Equal(writes.Length, machine.Applied.Distinct().Count());
        });

    [Fact]
    public void A_queued_write_times_out_at_its_deadline() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a");
            await client.SayAsync("first");
            var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            foreach (TestMachine machine in world.Machines.Values)
            {
                machine.Gate = gate.Task;
            }

            Task<string>[] writes =
            [
                .. Enumerable
                    .Range(0, WriteSession.SpanMax)
                    .Select(i => client.SayAsync($"c{i}", TimeSpan.FromMinutes(1))),
            ];
            RejectedException late = await Assert.ThrowsAsync<RejectedException>(() =>
                client.SayAsync("late", TimeSpan.FromSeconds(1))
            );
            Assert.Equal(RejectReason.TimedOut, late.Reason);
            gate.SetResult();
            foreach (Task<string> write in writes)
            {
                await write;
            }

            Assert.Equal(0, world.TimesApplied("late"));
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Overload_is_retried_and_reported_only_at_the_deadline() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartAsync("a");
            await using GraftClient client = world.Client("a");
            await client.SayAsync("first");
            var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            world.Machines["a"].Gate = gate.Task;
            Task<string> held = client.SayAsync("held", TimeSpan.FromMinutes(1));
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(10));
            Task<string>[] reads =
            [
                .. Enumerable
                    .Range(0, 1_100)
                    .Select(_ => client.AskAsync(ReadConsistency.Local, TimeSpan.FromMinutes(1))),
            ];
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(10));

            OverloadedException overloaded = await Assert.ThrowsAsync<OverloadedException>(() =>
                client.SayAsync("no time", TimeSpan.FromMilliseconds(50))
            );
            Task<string> patient = client.SayAsync("patient", TimeSpan.FromMinutes(1));
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            Assert.False(patient.IsCompleted);
            gate.SetResult();

            Assert.Equal(TimeSpan.FromMilliseconds(100), overloaded.RetryAfter);
            Assert.Equal("2:held", await held);
            Assert.Equal("3:patient", await patient);
            foreach (Task<string> read in reads)
            {
                await read;
            }
        });

    [Fact]
    public void An_oversized_command_is_rejected_at_once() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a");

            RejectedException large = await Assert.ThrowsAsync<RejectedException>(() =>
                client.WriteAsync(new byte[10 << 20], default, CancellationToken.None).AsTask()
            );
            RejectedException larger = await Assert.ThrowsAsync<RejectedException>(() =>
                client.WriteAsync(new byte[17 << 20], default, CancellationToken.None).AsTask()
            );

            Assert.Equal((RejectReason.TooLarge, RejectReason.TooLarge), (large.Reason, larger.Reason));
            Assert.Equal("1:x", await client.SayAsync("x"));
        });

    [Fact] // each attempt may have opened a session that displaces another client's
    public void A_session_open_with_an_unknown_outcome_is_retried_with_backoff() =>
        WorldContext.Run(1, static async world =>
        {
            var network = new MemoryNetwork();
            var host = new StubbornHost(new NodeId(1));
            var options = new EndpointOptions
            {
                Node = new NodeId(1),
                Incarnation = new Incarnation(1),
                Listen = MemoryCluster.At("a"),
            };
            await using var node = new Endpoint(options, network.At("a"), world.Time, new SeededRandom(1), host);
            await node.StartAsync(CancellationToken.None);
            await using var client = new GraftClient(
                new ClientOptions { Seeds = [MemoryCluster.At("a")] },
                new ClientSeams
                {
                    Network = network.At("client"),
                    Time = world.Time,
                    Seed = 1,
                }
            );

            Task<string>[] writes =
            [
                .. Enumerable.Range(0, 5).Select(i => client.SayAsync($"{i}", TimeSpan.FromSeconds(10))),
            ];
            foreach (Task<string> write in writes)
            {
                RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() => write);
                Assert.Equal(RejectReason.NoLeader, rejected.Reason);
            }

            Assert.InRange(host.Writes, 8, 25);
        });

    [Fact] // W7
    public void A_disposed_client_leaves_its_session_open_for_a_write_in_flight() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            GraftClient client = world.Client("a");
            await using GraftClient other = world.Client("other", static options => options, "a");
            await client.SayAsync("first");
            var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            foreach (TestMachine machine in world.Machines.Values)
            {
                machine.Gate = gate.Task;
            }

            Task<string> write = client.SayAsync("on its way", TimeSpan.FromMinutes(1));
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await client.DisposeAsync();
            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() => write);
            gate.SetResult();

            WriteResult result = await other.ResolveAsync(unknown.Write, default, CancellationToken.None);
            Assert.Equal("2:on its way", Encoding.UTF8.GetString(result.Answer.Span));
        });

    /// <summary>Resolves a write with an unknown outcome, and returns whether it was applied.</summary>
    internal static async Task<bool> IsDoneAsync(GraftClient client, WriteId write)
    {
        try
        {
            WriteResult result = await client.ResolveAsync(write, TimeSpan.FromMinutes(1), CancellationToken.None);
            Assert.False(string.IsNullOrEmpty(Encoding.UTF8.GetString(result.Answer.Span)));
            return true;
        }
        catch (RejectedException fenced)
        {
            Assert.Equal(RejectReason.Fenced, fenced.Reason);
            return false;
        }
    }
}
