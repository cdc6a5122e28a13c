using Graft.Consensus;

namespace Graft.Coordination.Tests;

/// <summary>
/// Applications share a lock while nodes are killed and the applications are paused and partitioned at random times.
/// </summary>
public sealed class LockChaosTests
{
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(3);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_holder_whose_lease_is_valid_holds_the_lock_exclusively(ulong seed) => Play(seed);

    [Fact]
    public void The_invariants_hold_in_a_long_random_run() => LongRun.Play(100, 0.4, Play);

    private static void Play(ulong seed) =>
        LockCluster.Play(
            async town =>
            {
                var random = new SeededRandom(seed);
                var ledger = new Ledger();
                string[] hosts = ["p1", "p2", "p3", "p4"];
                PausableContext[] processes = [.. hosts.Select(_ => new PausableContext(town.World.World))];
                using var over = new CancellationTokenSource();
                Task<int>[] workers =
                [
                    .. hosts.Select(
                        (host, i) =>
                            processes[i]
                                .RunAsync(() =>
                                    WorkAsync(
                                        town,
                                        town.From(host, Lease),
                                        ledger,
                                        new SeededRandom((seed * 10) + (ulong)i),
                                        over.Token
                                    )
                                )
                    ),
                ];

                for (int i = 0; i < 15; i++)
                {
                    await DisturbAsync(town, random, hosts, processes);
                    await town.WaitAsync(random.Next(0, 20) / 10.0);
                }

                Cancel(over);
                int taken = 0;
                foreach (Task<int> worker in workers)
                {
                    taken += await worker;
                }

                Assert.True(taken > 20, $"The lock was taken {taken} times.");
                Assert.NotNull(await town.On("a").TryAcquireAsync("invoice", Lease * 2));
            },
            seed
        );

    private static async Task DisturbAsync(
        LockCluster town,
        SeededRandom random,
        string[] hosts,
        PausableContext[] processes
    )
    {
        int who = random.Next(0, hosts.Length - 1);
        double seconds = random.Next(1, 50) / 10.0;
        switch (random.Next(0, 4))
        {
            case 0:
                processes[who].Pause();
                await town.WaitAsync(seconds);
                processes[who].GoOn();
                break;
            case 1:
                town.Cut(hosts[who]);
                await town.WaitAsync(seconds);
                town.Heal(hosts[who]);
                break;
            case 2:
                // Drops the responses in flight.
                town.Cut(hosts[who]);
                town.Heal(hosts[who]);
                break;
            case 3:
                string cut = town.World.Nodes.Keys.ElementAt(random.Next(0, 2));
                town.Cut(cut);
                await town.WaitAsync(seconds);
                town.Heal(cut);
                break;
            default:
                string killed = town.World.Nodes.Keys.ElementAt(random.Next(0, 2));
                town.World.Silence(killed);
                await town.World.StopAsync(killed);
                await town.WaitAsync(seconds);
                await town.StartAsync(killed);
                break;
        }
    }

    // A separate method, because in async code the analyzers require CancelAsync, which would run outside the
    // simulation.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private static async Task<int> WorkAsync(
        LockCluster town,
        GraftLocks locks,
        Ledger ledger,
        SeededRandom random,
        CancellationToken over
    )
    {
        int taken = 0;
        while (!over.IsCancellationRequested)
        {
            if (await TakeAsync(town, locks, random) is not { } held)
            {
                continue;
            }

            taken++;
            ledger.Enter(held);
            for (int i = random.Next(0, 3); i >= 0; i--)
            {
                long seen = ledger.Value;
                await town.WaitAsync(random.Next(0, 10) / 20.0);
                ledger.Write(held, seen);
            }

            await held.DisposeAsync();
        }

        return taken;
    }

    private static async Task<GraftLock?> TakeAsync(LockCluster town, GraftLocks locks, SeededRandom random)
    {
        TimeSpan wait = TimeSpan.FromSeconds(random.Next(0, 3));
        using var patience = new CancellationTokenSource(wait + TimeSpan.FromSeconds(1), town.World.World.Time);
        try
        {
            return random.Next(0, 1) == 0
                ? await locks.AcquireAsync("invoice", patience.Token)
                : await locks.TryAcquireAsync("invoice", wait, patience.Token);
        }
        catch (Exception failure) when (failure is GraftException or OperationCanceledException)
        {
            await town.WaitAsync(0.1);
            return null;
        }
    }

    /// <summary>The resource that the lock protects. Checks fencing tokens, as a database would.</summary>
    private sealed class Ledger
    {
        private FencingNumber _entered;
        private FencingNumber _written;

        internal long Value { get; private set; }

        internal void Enter(GraftLock held)
        {
            Assert.True(held.Fence > _entered, $"{held.Fence} came after {_entered}.");
            _entered = held.Fence;

            // For a read-modify-write, store the fencing token first. Otherwise the previous holder could still write
            // in between.
            _written = held.Fence;
        }

        internal void Write(GraftLock held, long seen)
        {
            if (held.IsHeld)
            {
                Assert.True(held.Fence == _entered, $"{held.Fence} goes on beside {_entered}.");
                Assert.Equal(seen, Value);
            }

            if (held.Fence >= _written)
            {
                _written = held.Fence;
                Value++;
            }
        }
    }
}
