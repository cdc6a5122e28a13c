using System.Text.Json;
using Graft.Tests.Support;

namespace Graft.Coordination.Tests;

/// <summary>Tests a replicated dictionary through its public API.</summary>
public sealed class DictionaryTests
{
    [Fact]
    public void An_entry_is_read_as_it_was_set_with_keys_of_any_type_that_can_be_parsed() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, Cart> carts = group.OpenDictionary<string, Cart>("carts");
            IReplicatedDictionary<Guid, int> guids = group.OpenDictionary<Guid, int>("guids");
            IReplicatedDictionary<DateTimeOffset, string> times = group.OpenDictionary<DateTimeOffset, string>("times");
            var id = Guid.Parse("0f8fad5b-d9cb-469f-a165-70867728950e");
            DateTimeOffset time = DateTimeOffset.UnixEpoch.AddTicks(1_234_567);

            long version = await carts.SetAsync("ada", new Cart(["tea"]));
            await guids.SetAsync(id, 5);
            await times.SetAsync(time, "then");

            ReplicatedEntry<string, Cart>? read = await carts.GetAsync("ada");
            Assert.Equal(["tea"], read!.Value.Items);
            Assert.Equal((version, null), (read.Version, read.Expires));
            Assert.Equal(5, (await guids.GetAsync(id))?.Value);
            Assert.Equal("then", (await times.GetAsync(time))?.Value);
            Assert.Null(await carts.GetAsync("bob"));
        });

    [Fact]
    public void Conditional_writes_require_the_current_version() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, int> stock = group.OpenDictionary<string, int>("stock");

            long? first = await stock.TrySetAsync("tea", 1, version: 0);
            long? again = await stock.TrySetAsync("tea", 2, version: 0);
            long? second = await stock.TrySetAsync("tea", 3, first!.Value);
            bool isRemovedLate = await stock.TryRemoveAsync("tea", first.Value);
            bool isRemoved = await stock.TryRemoveAsync("tea", second!.Value);

            Assert.Null(again);
            Assert.Equal((false, true), (isRemovedLate, isRemoved));
            Assert.False(await stock.RemoveAsync("tea"));
        });

    [Fact]
    public void An_update_is_retried_after_a_concurrent_change() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, int> stock = group.OpenDictionary<string, int>("stock");

            await Task.WhenAll(
                Enumerable.Range(0, 50).Select(_ => stock.UpdateAsync("tea", static count => count + 1).AsTask())
            );

            Assert.Equal(50, (await stock.GetAsync("tea"))?.Value);
            Assert.Equal(50, await stock.GetOrAddAsync("tea", static _ => 7));
            Assert.Equal(7, await stock.GetOrAddAsync("milk", static _ => 7));
        });

    [Fact]
    public void Entries_are_listed_in_the_order_of_their_keys_by_prefix_and_in_pages() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, string> all = group.OpenDictionary<string, string>("all");
            string large = new('x', 40_000);
            for (int i = 0; i < 30; i++)
            {
                await all.SetAsync($"{(i % 2 == 0 ? "even" : "odd")}/{i:00}", large);
            }

            List<string> odd = await all.ListAsync("odd/").Select(static entry => entry.Key).ToListAsync();
            List<string> next = await all.ListAsync(after: "even/20")
                .Take(5)
                .Select(static entry => entry.Key)
                .ToListAsync();

            Assert.Equal(Enumerable.Range(0, 15).Select(static i => $"odd/{(2 * i) + 1:00}"), odd);
            Assert.Equal(["even/22", "even/24", "even/26", "even/28", "odd/01"], next);
            Assert.Equal((30, 15), (await all.CountAsync(), await all.CountAsync("even/")));
        });

    [Fact]
    public void A_batch_sets_and_removes_together_or_not_at_all() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, int> accounts = group.OpenDictionary<string, int>("accounts");
            long ada = await accounts.SetAsync("ada", 10);
            long bob = await accounts.SetAsync("bob", 0);

            long? done = await accounts.CommitAsync(
                new ReplicatedBatch<string, int>().Set("ada", 4, ada).Set("bob", 6, bob)
            );
            long? late = await accounts.CommitAsync(
                new ReplicatedBatch<string, int>().Set("ada", 0, ada).Remove("bob")
            );

            Assert.NotNull(done);
            Assert.Null(late);
            Assert.Equal([4, 6], await accounts.ListAsync().Select(static entry => entry.Value).ToListAsync());
        });

    [Fact]
    public void Invalid_keys_and_values_are_rejected_with_a_reason() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, object> any = group.OpenDictionary<string, object>("any");
            IReplicatedDictionary<string, Hidden> hidden = group.OpenDictionary<string, Hidden>("hidden");
            IReplicatedDictionary<string, string> texts = group.OpenDictionary<string, string>("texts");
            IReplicatedDictionary<string, string> small = group.OpenDictionary<string, string>(
                "small",
                new ReplicatedDictionaryOptions { EntriesMax = 1 }
            );
            await small.SetAsync("a", "");

            await IsRefusedAsync<JsonException>(any.SetAsync("a", null!), "null");
            await IsRefusedAsync<JsonException>(
                hidden.SetAsync("a", new Hidden { Count = 1 }),
                "Hidden.Count is a field"
            );
            await IsRefusedAsync<ArgumentException>(texts.SetAsync(new string('k', 1025), ""), "' has 1025.");
            await IsRefusedAsync<RejectedException>(
                texts.SetAsync("a", new string('x', 2 << 20)),
                "increase CommandBytesMax"
            );
            await IsRefusedAsync<RejectedException>(small.SetAsync("b", ""), "increase EntriesMax");
            await IsRefusedAsync<ArgumentException>(texts.SetAsync("half \ud800", ""), "");
            await IsRefusedAsync<ArgumentException>(texts.SetAsync("", ""), "");
            Assert.Throws<ArgumentException>(() => group.OpenDictionary<string, string>("$cache"));
        });

    [Fact]
    public void A_value_whose_type_was_changed_is_read_unless_a_renamed_property_would_be_lost() =>
        Play(static async group =>
        {
            await group.OpenDictionary<string, Price>("prices").SetAsync("tea", new Price(5));

            ReplicatedEntry<string, Offer>? larger = await group
                .OpenDictionary<string, Offer>("prices")
                .GetAsync("tea");
            ReplicatedEntry<string, Nothing>? smaller = await group
                .OpenDictionary<string, Nothing>("prices")
                .GetAsync("tea");
            JsonException refused = await Assert.ThrowsAsync<JsonException>(() =>
                group.OpenDictionary<string, Renamed>("prices").GetAsync("tea").AsTask()
            );

            Assert.Equal((new Offer(5, null), new Nothing()), (larger!.Value, smaller!.Value));
            Assert.StartsWith(
                "Failed to deserialize the value of 'tea' in 'prices' as Renamed.",
                refused.Message,
                StringComparison.Ordinal
            );
            Assert.Contains("'amount'", refused.Message, StringComparison.Ordinal);
            Assert.Contains("'cents'", refused.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void An_update_drops_an_unknown_property_only_if_that_is_unset_or_declared_as_removed() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, Offer[]> newer = group.OpenDictionary<string, Offer[]>("prices");
            IReplicatedDictionary<string, Price[]> older = group.OpenDictionary<string, Price[]>("prices");
            IReplicatedDictionary<string, Reduced[]> later = group.OpenDictionary<string, Reduced[]>("prices");
            await newer.SetAsync("tea", [new Offer(5, "May")]);
            await newer.SetAsync("milk", [new Offer(2, null)]);

            JsonException refused = await Assert.ThrowsAsync<JsonException>(() =>
                older.UpdateAsync("tea", static _ => [new Price(6)]).AsTask()
            );
            Assert.Contains("'until'", refused.Message, StringComparison.Ordinal);
            Assert.Equal([new Offer(5, "May")], (await newer.GetAsync("tea"))!.Value);

            await older.UpdateAsync("milk", static prices => [new Price(prices![0].Amount + 1)]);
            await later.UpdateAsync("tea", static prices => [new Reduced(prices![0].Amount + 1)]);
            Assert.Equal([new Offer(3, null)], (await newer.GetAsync("milk"))!.Value);
            Assert.Equal([new Offer(6, null)], (await newer.GetAsync("tea"))!.Value);
        });

    [Fact]
    public void A_watch_returns_existing_entries_and_then_each_change() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, int> stock = group.OpenDictionary<string, int>("stock");
            await stock.SetAsync("tea", 1);
            await stock.SetAsync("other", 1);
            using var over = new CancellationTokenSource();
            await using IAsyncEnumerator<ReplicatedChange<string, int>> watch = stock
                .WatchAsync("t", over.Token)
                .GetAsyncEnumerator(over.Token);
            List<string> told = [];
            for (int i = 0; i < 4; i++)
            {
                Assert.True(await watch.MoveNextAsync());
                told.Add(Say(watch.Current));
                await (
                    i switch
                    {
                        0 => stock.SetAsync("tea", 2).AsTask(),
                        1 => stock.RemoveAsync("tea").AsTask(),
                        2 => stock.SetAsync("toast", 3).AsTask(),
                        _ => Task.CompletedTask,
                    }
                );
            }

            Assert.Equal(["Set tea 1", "Set tea 2", "Removed tea ", "Set toast 3"], told);
            Cancel(over);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await watch.MoveNextAsync());
        });

    [Fact]
    public void A_lagging_watcher_gets_the_latest_state_marked_as_skipped() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, int> stock = group.OpenDictionary<string, int>("stock");
            await stock.SetAsync("gone", 1);
            await stock.SetAsync("stays", 1);
            await using IAsyncEnumerator<ReplicatedChange<string, int>> watch = stock.WatchAsync().GetAsyncEnumerator();
            await watch.MoveNextAsync();
            await watch.MoveNextAsync();
            await stock.RemoveAsync("gone");
            for (int i = 0; i < 2 * MapHistory.CountMax; i++)
            {
                await stock.SetAsync("busy", i);
            }

            List<string> told = [];
            for (int i = 0; i < 2; i++)
            {
                await watch.MoveNextAsync();
                told.Add(Say(watch.Current));
            }

            Assert.Equal(
                [$"Set busy {(2 * MapHistory.CountMax) - 1} behind others", "Removed gone  behind others"],
                told
            );
        });

    [Fact]
    public void An_update_keeps_the_expiration_unless_it_specifies_another() =>
        WorldContext.Run(
            1,
            static async world =>
            {
                GraftCoordination group = new LonelyGroup(world.Time).Coordination();
                IReplicatedDictionary<string, int> hits = group.OpenDictionary<string, int>("hits");
                await hits.SetAsync("ada", 1, TimeSpan.FromHours(1));
                DateTimeOffset? first = (await hits.GetAsync("ada"))!.Expires;
                await world.DelayAsync(TimeSpan.FromMinutes(1));

                await hits.UpdateAsync("ada", static count => count + 1);
                DateTimeOffset? kept = (await hits.GetAsync("ada"))!.Expires;
                await hits.UpdateAsync("ada", static count => count + 1, TimeSpan.FromHours(1));

                Assert.Equal(first, kept);
                Assert.True((await hits.GetAsync("ada"))!.Expires > first);
            },
            clockMoves: true
        );

    [Fact]
    public void An_expiry_beyond_the_maximum_date_is_read_as_no_expiry() =>
        Play(static async group =>
        {
            IReplicatedDictionary<string, int> stock = group.OpenDictionary<string, int>("stock");

            await stock.SetAsync("tea", 1, TimeSpan.FromDays(4_000_000));

            ReplicatedEntry<string, int>? read = await stock.GetAsync("tea");
            Assert.Equal((1, null), (read!.Value, read.Expires));
        });

    [Fact]
    public void A_watch_that_begins_before_its_node_is_up_waits_for_it() =>
        WorldContext.Run(
            1,
            static async world =>
            {
                var group = new LonelyGroup(world.Time) { IsJoining = true };
                IReplicatedDictionary<string, int> stock = group.Coordination().OpenDictionary<string, int>("stock");
                await using IAsyncEnumerator<ReplicatedChange<string, int>> watch = stock
                    .WatchAsync()
                    .GetAsyncEnumerator();
                Task<bool> told = watch.MoveNextAsync().AsTask();

                await world.DelayAsync(TimeSpan.FromMinutes(1));
                group.IsJoining = false;
                await world.DelayAsync(TimeSpan.FromSeconds(1));
                await stock.SetAsync("tea", 1);

                Assert.True(await told);
                Assert.Equal(("tea", false), (watch.Current.Key, watch.Current.HasSkipped));
            },
            clockMoves: true
        );

    [Fact]
    public void A_gap_that_leaves_no_difference_is_reported_with_the_next_change()
    {
        var view = new MapView();
        view.BeginListing(hasSkipped: true);
        Assert.Empty(view.EndListing(hasSkipped: true));

        Assert.Equal([true, false], view.Follow([Set(1), Set(2)]).Select(static change => change.HasSkipped));

        static MapWatchEvent Set(long version) =>
            new(MapChangeKind.Set, new MapRecord("tea", version, MapExpiry.Never, 0, default), version, false);
    }

    // A separate method, because in async code the analyzers require CancelAsync, which would run outside the
    // simulation.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private static void Play(Func<GraftCoordination, Task> story) =>
        WorldContext.Run(1, world => story(new LonelyGroup(world.Time).Coordination()), clockMoves: true);

    private static async Task IsRefusedAsync<TException>(ValueTask<long> write, string expected)
        where TException : Exception
    {
        TException refused = await Assert.ThrowsAnyAsync<TException>(async () => await write);
        Assert.Contains(expected, refused.Message, StringComparison.Ordinal);
    }

    private static string Say(ReplicatedChange<string, int> change) =>
        $"{change.Kind} {change.Key} {change.Entry?.Value}{(change.HasSkipped ? " behind others" : "")}";

    private sealed record Price(long Amount);

    private sealed record Offer(long Amount, string? Until);

    [GraftRemoved("until")]
    private sealed record Reduced(long Amount);

    private sealed record Nothing;

    private sealed record Renamed(long Cents);

    internal sealed record Cart(List<string> Items);

    internal sealed class Hidden
    {
        public int Count;
    }
}
