using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Tests;

public sealed partial class JsonSnapshotTests
{
    private static readonly string[] All = ["a", "b", "c"];

    [Fact]
    public void The_json_is_that_of_a_handwritten_Save()
    {
        Dictionary<string, Annotated> state = new(StringComparer.Ordinal) { ["Ada"] = new(5), ["bob"] = new(1, "n") };

        string json = Save(state);

        Assert.Equal(JsonSerializer.Serialize(state), json.Replace("\t\r", "", StringComparison.Ordinal));
        Assert.Equal(state, JsonSerializer.Deserialize<Dictionary<string, Annotated>>(json));
        Assert.Equal(state, Load<Dictionary<string, Annotated>>(JsonSerializer.Serialize(state)));
    }

    [Fact]
    public void A_null_state_is_restored() => Assert.Null(Load<string?>(Save<string?>(null)));

    [Fact]
    public void An_added_property_allows_a_rollback_until_it_is_set()
    {
        Assert.Equal([new Annotated(5)], Load<Annotated[]>(Save<Account[]>([new(5)])));
        Assert.Equal([new Account(5)], Load<Account[]>(Save<Annotated[]>([new(5)])));
        AssertFails(() => Load<Account[]>(Save<Annotated[]>([new(5), new(6, "n")])), "'Note'", "upgrade");
    }

    [Fact]
    public void Only_a_declared_removal_discards_a_property()
    {
        string json = Save(new Annotated(5, "n"));

        Assert.Equal(new Reduced(5), Load<Reduced>(json));
        Assert.Equal(new Annotated(5), Load<Annotated>(Save(new Reduced(5))));
        AssertFails(() => Load<Lenient>(json), "'Note' of Lenient", "[GraftRemoved]");
    }

    [Fact]
    public void A_property_whose_default_varies_is_never_invented() =>
        AssertFails(() => Load<Identified>(Save(new Account(5))), "'Id'");

    [Fact]
    public void A_renamed_property_fails_to_load() =>
        AssertFails(() => Load<Renamed>(Save(new Account(5))), "'Balance'", "[JsonPropertyName]");

    [Fact]
    public void An_added_property_without_a_default_fails_to_load() =>
        AssertFails(() => Load<Account>("{}"), "'Balance'", "a default");

    [Fact]
    public void A_property_without_a_setter_fails_to_save_also_in_a_dictionary() =>
        AssertFails(
            () => Save(new Dictionary<int, Encapsulated> { [1] = new Encapsulated().Add(5) }),
            "Balance has no public setter"
        );

    [Fact]
    public void A_property_that_has_lost_its_setter_fails_to_load()
    {
        Assert.Equal(0, Load<Encapsulated>(Save(new Account(0))).Balance);
        AssertFails(() => Load<Encapsulated>(Save(new Account(5))), "Encapsulated.Balance has no public setter");
    }

    [Fact]
    public void A_field_fails_to_save() => AssertFails(() => Save((Balance: 5, Count: 1)), "is a field");

    [Fact]
    public void A_collection_that_would_be_loaded_with_other_contents_fails_to_save()
    {
        AssertFails(() => Save(new Dictionary<int, Stack<int>> { [1] = new([1, 2]) }), "in reverse order");
        AssertFails(() => Save(new PriorityQueue<int, int>([(1, 1)])), "is a priority queue");
    }

    [Fact]
    public void Generated_metadata_keeps_its_names_and_is_as_strict()
    {
        string Saved(Annotated state) => Save(state, SnapshotContext.Default.Annotated);

        Assert.Equal("""{"balance":5,"note":"n"}""", Saved(new Annotated(5, "n")));
        Assert.Equal(new Account(5), Load(Saved(new Annotated(5)), SnapshotContext.Default.Account));
        AssertFails(() => Load(Saved(new Annotated(5, "n")), SnapshotContext.Default.Account), "'note'");
        AssertFails(() => Load("""{"balance":5}""", SnapshotContext.Default.Encapsulated), "no public setter");
    }

    [Fact]
    public void A_cluster_switches_from_a_handwritten_Save_and_back_with_snapshots_in_both_directions() =>
        MemoryCluster.Play(async world =>
        {
            HashSet<string> switched = new(StringComparer.Ordinal);
            Dictionary<string, Bank> banks = new(StringComparer.Ordinal);
            List<string> warnings = [];
            world.TrailingEntries = 0;
            world.Around = (name, _) =>
                new TypedStateMachine<long, long>(
                    banks[name] = new Bank(switched.Contains(name)),
                    JsonSerializerOptions.Web.GetTypeInfo<long>(),
                    JsonSerializerOptions.Web.GetTypeInfo<long>(),
                    warnings.Add
                );
            await world.StartThreeAsync();
            long total = 0;
            foreach (string name in All.Concat(All))
            {
                await world.StopAsync(name);
                _ = switched.Add(name) || switched.Remove(name);
                Assert.Equal($"{++total}", await MemoryCluster.WriteAsync(world.Nodes.Values.First(), "1"));
                foreach ((string other, GraftNode node) in world.Nodes)
                {
                    await world.World.UntilAsync(() => banks[other].Total == total, "the write is applied");
                    await node.Group().TakeSnapshotAsync();
                }

                await world.StartAsync(name);

                await world.World.UntilAsync(() => banks[name].Total == total, "the node has caught up");
                Assert.Equal(0, banks[name].Commands);
            }

            Assert.Empty(warnings);
        });

    private static string Save<T>(T state, JsonTypeInfo<T>? type = null)
    {
        using var snapshot = new MemoryStream();
        if (type is null)
        {
            JsonSnapshot.Save(snapshot, state);
        }
        else
        {
            JsonSnapshot.Save(snapshot, state, type);
        }

        return Encoding.UTF8.GetString(snapshot.ToArray());
    }

    private static T Load<T>(string json, JsonTypeInfo<T>? type = null)
    {
        using var snapshot = new MemoryStream(Encoding.UTF8.GetBytes(json));
        return type is null ? JsonSnapshot.Load<T>(snapshot) : JsonSnapshot.Load(snapshot, type);
    }

    private static void AssertFails(Func<object> action, params string[] parts)
    {
        string message = Assert.Throws<JsonException>(action).Message;
        Assert.All(parts, part => Assert.Contains(part, message, StringComparison.Ordinal));
    }

    internal sealed record Account(long Balance);

    internal sealed record Annotated(long Balance, string? Note = null);

    [GraftRemoved("note")]
    internal sealed record Reduced(long Balance);

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
    internal sealed record Lenient(long Balance);

    internal sealed record Identified(long Balance)
    {
        public Guid Id { get; init; } = Guid.NewGuid();
    }

    internal sealed record Renamed(long Cents = 0);

    internal sealed record Ledger(long Total, string Currency = "EUR")
    {
        public bool IsEmpty => Total == 0;
    }

    internal sealed class Encapsulated
    {
        public long Balance { get; private set; }

        internal Encapsulated Add(long amount)
        {
            Balance += amount;
            return this;
        }
    }

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(Account))]
    [JsonSerializable(typeof(Annotated))]
    [JsonSerializable(typeof(Encapsulated))]
    internal sealed partial class SnapshotContext : JsonSerializerContext;

    private sealed class Bank(bool isSwitched) : IStateMachine<long, long>
    {
        internal long Total { get; private set; }

        internal int Commands { get; private set; }

        public long Apply(long command, AppliedAt at)
        {
            Commands++;
            return Total += command;
        }

        public void Save(Stream snapshot)
        {
            if (isSwitched)
            {
                JsonSnapshot.Save(snapshot, new Ledger(Total));
            }
            else
            {
                JsonSerializer.Serialize(snapshot, new Ledger(Total));
            }
        }

        public void Load(Stream snapshot) =>
            Total = (
                isSwitched ? JsonSnapshot.Load<Ledger>(snapshot) : JsonSerializer.Deserialize<Ledger>(snapshot)!
            ).Total;
    }
}
