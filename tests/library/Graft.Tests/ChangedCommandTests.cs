using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Tests;

/// <summary>An application whose types have changed since it wrote its log never loses data silently.</summary>
public sealed class ChangedCommandTests
{
    [Theory]
    [MemberData(nameof(Losses))]
    public void A_command_that_would_lose_data_is_not_applied(Action change, string named)
    {
        UnknownCommandException unread = Assert.Throws<UnknownCommandException>(change);

        Assert.Contains(named, unread.Message, StringComparison.Ordinal);
        Assert.Contains("upgrade the application on this node", unread.Message, StringComparison.Ordinal);
        Assert.Contains("[JsonPropertyName]", unread.Message, StringComparison.Ordinal);
    }

    public static TheoryData<Action, string> Losses =>
        new()
        {
            { static () => Change<Add, Renamed>(new Add(5)), "'amount'" },
            { static () => Change<Add, Removed>(new Add(5)), "'amount'" },
            { static () => Change<Add, Extended>(new Add(5)), "'factor'" },
            { static () => Change<Add, Lenient>(new Add(5)), "'value'" },
            { static () => Change<Many<Add>, Many<Renamed>>(new Many<Add>([new Add(5)])), "'amount'" },
            { static () => Change<Order, OtherOrder>(new Buy(5)), "'buy'" },
            { static () => Change<Order, Add>(new Buy(5)), "'$type'" },
            { static () => Change<Add, Worded>(new Add(5)), "$.amount" },
        };

    [Fact]
    public void A_lossless_type_change_still_reads_existing_commands()
    {
        Assert.Equal(new Kept(5), Change<Add, Kept>(new Add(5)));
        Assert.Equal(new Grown(5, null), Change<Add, Grown>(new Add(5)));
        Assert.Equal(new Indifferent(), Change<Add, Indifferent>(new Add(5)));
        Assert.Equal(new Add(5), Change<Computing, Add>(new Computing(5)));
    }

    [Fact]
    public void An_immutable_class_tolerates_extra_properties_but_not_renamed_ones()
    {
        var json = new LosslessJson<Immutable>(Json<Immutable>());

        Assert.Equal(5, json.Read("""{"value":5,"note":"n"}"""u8).Value);
        JsonException refused = Assert.Throws<JsonException>(() => json.Read("""{"amount":5}"""u8));
        Assert.Contains("'value'", refused.Message, StringComparison.Ordinal);
    }

    // Commands from version 0.1.0 have no marker. They were applied leniently, and the resulting state must not change.
    [Fact]
    public void A_first_release_command_is_read_leniently_and_reported_once()
    {
        List<string> told = [];
        var codec = new CommandCodec<Renamed>(Json<Renamed>()) { Partial = told.Add };

        Assert.True(codec.TryReadCommitted("""{"value":1}"""u8, out Renamed? whole));
        Assert.Empty(told);
        Assert.True(codec.TryReadCommitted("""{"amount":5}"""u8, out Renamed? part));
        Assert.True(codec.TryReadCommitted("""{"amount":6}"""u8, out _));
        Assert.False(codec.TryReadCommitted("no command"u8, out _));

        Assert.Equal((new Renamed(1), new Renamed(0)), (whole, part));
        Assert.Contains("'amount'", Assert.Single(told), StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_with_an_incompatible_command_type_rejects_reads_until_it_is_fixed() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<Type, long> totals = [];
            world.Around = (_, _) => Machine<Add>(totals);
            GraftNode node = await world.StartAsync("a");
            await node.Group().WriteCheckedAsync(Codec<Add>().Write(new Add(5)), default, CancellationToken.None);
            await world.StopAsync("a");

            world.Around = (_, _) => Machine<Renamed>(totals);
            node = await world.StartAsync("a");
            ReadFailedException refused = await Assert.ThrowsAsync<ReadFailedException>(() => ReadAsync(node));

            Assert.Contains("'amount'", refused.Message, StringComparison.Ordinal);
            Assert.DoesNotContain(typeof(Renamed), totals);
            await world.StopAsync("a");

            world.Around = (_, _) => Machine<Kept>(totals);
            node = await world.StartAsync("a");
            await ReadAsync(node);
            Assert.Equal(5, totals[typeof(Kept)]);
        });

    [Fact]
    public async Task A_state_property_renamed_since_the_snapshot_is_reported()
    {
        using var snapshot = new MemoryStream();
        new Keeper<Add>(new Add(5)).Save(snapshot);
        List<string> told = [];

        foreach (IStateMachine machine in (IStateMachine[])[Keep<Add>(told), Keep<Kept>(told), Keep<Grown>(told)])
        {
            await machine.RestoreAsync(new MemoryStream(snapshot.ToArray()));
            Assert.Empty(told);
        }

        await Keep<Renamed>(told).RestoreAsync(new MemoryStream(snapshot.ToArray()));

        Assert.Contains("'amount'", Assert.Single(told), StringComparison.Ordinal);
    }

    private static TypedStateMachine<long, long> Keep<T>(List<string> told) =>
        new(new Keeper<T>(default!), Json<long>(), Json<long>(), told.Add);

    private static TAfter Change<TBefore, TAfter>(TBefore command)
    {
        Assert.True(Codec<TAfter>().TryReadCommitted(Codec<TBefore>().Write(command), out TAfter? read));
        return read;
    }

    private static async Task ReadAsync(GraftNode node) =>
        await node.Group().VisitAsync(static _ => { }, default, default, CancellationToken.None);

    private static CommandCodec<T> Codec<T>() => new(Json<T>());

    private static TypedStateMachine<T, long> Machine<T>(Dictionary<Type, long> totals)
        where T : ICounted => new(new Total<T>(totals), Json<T>(), Json<long>());

    private static JsonTypeInfo<T> Json<T>() => JsonSerializerOptions.Web.GetTypeInfo<T>();

    internal interface ICounted
    {
        long Count();
    }

    internal sealed record Add(long Amount) : ICounted
    {
        public long Count() => Amount;
    }

    internal sealed record Renamed(long Value) : ICounted
    {
        public long Count() => Value;
    }

    internal sealed record Kept([property: JsonPropertyName("amount")] long Value) : ICounted
    {
        public long Count() => Value;
    }

    internal sealed record Removed;

    internal sealed record Extended(long Amount, long Factor);

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
    internal sealed class Lenient(long value)
    {
        public long Value { get; } = value;
    }

    internal sealed class Immutable(long value)
    {
        public long Value { get; } = value;
    }

    internal sealed record Worded(string Amount);

    internal sealed record Grown(long Amount, string? Note, long Factor = 1);

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
    internal sealed record Indifferent;

    internal sealed record Computing(long Amount)
    {
        public long Twice => 2 * Amount;
    }

    internal sealed record Many<T>(IReadOnlyList<T> Items);

    [JsonDerivedType(typeof(Buy), "buy")]
    internal abstract record Order;

    internal sealed record Buy(long Amount) : Order;

    [JsonDerivedType(typeof(OtherBuy), "purchase")]
    internal abstract record OtherOrder;

    internal sealed record OtherBuy(long Amount) : OtherOrder;

    private sealed class Total<T>(Dictionary<Type, long> totals) : IStateMachine<T, long>
        where T : ICounted
    {
        public long Apply(T command, AppliedAt at) =>
            totals[typeof(T)] = totals.GetValueOrDefault(typeof(T)) + command.Count();

        public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, totals.GetValueOrDefault(typeof(T)));

        public void Load(Stream snapshot) => totals[typeof(T)] = JsonSerializer.Deserialize<long>(snapshot);
    }

    private sealed class Keeper<T>(T kept) : IStateMachine<long, long>
    {
        private Dictionary<string, T> _all = new(StringComparer.Ordinal) { ["one"] = kept, ["two"] = kept };

        public long Apply(long command, AppliedAt at) => _all.Count;

        public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, _all, JsonSerializerOptions.Web);

        public void Load(Stream snapshot) =>
            _all = JsonSerializer.Deserialize<Dictionary<string, T>>(snapshot, JsonSerializerOptions.Web)!;
    }
}
