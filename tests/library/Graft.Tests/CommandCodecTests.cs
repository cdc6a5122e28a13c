using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Tests;

/// <summary>A command is proposed only if it survives a JSON round trip unchanged.</summary>
public sealed class CommandCodecTests
{
    [Theory]
    [MemberData(nameof(Lost))]
    public void A_lossy_command_is_rejected_with_advice(Func<byte[]> write, string type, string advice)
    {
        JsonException refused = Assert.ThrowsAny<JsonException>(write);

        Assert.Contains("was not proposed", refused.Message, StringComparison.Ordinal);
        Assert.Contains(type, refused.Message, StringComparison.Ordinal);
        Assert.Contains(advice, refused.Message, StringComparison.Ordinal);
    }

    public static TheoryData<Func<byte[]>, string, string> Lost =>
        new()
        {
            {
                static () => Write<Order>(new Deposit(5)),
                "has type Deposit but would be deserialized as Order",
                "[JsonDerivedType(typeof(Deposit), \"Deposit\")] to Order"
            },
            { static () => Write(new Plain()), "Plain", "" },
            {
                static () => Write<Base>(new Derived(5)),
                "has type Derived but would be deserialized as Base",
                "[JsonDerivedType"
            },
            {
                static () => Write(new Batch([new Base(), new Derived(5)])),
                "Batch.Items[1] has type Derived",
                "[JsonDerivedType"
            },
            { static () => Write<Marked>(new Unmarked()), "Unmarked", "" },
            { static () => Write(new Visit(null!)), "Visit.Page is null", "String?" },
            { static () => Write(new Needy { Name = null! }), "Needy.Name is null", "String?" },
            {
                static () => Write(new Batch([new Base { Visit = new Visit(null!) }])),
                "Batch.Items[0].Visit.Page is null",
                "String?"
            },
            { static () => Write(new Fields { Key = "k" }), "Fields.Key is a field", "property" },
            { static () => Write(("k", 5)), "is a field", "property" },
            { static () => Write(new Unset("k")), "Unset.Name", "init" },
            {
                static () => Write(new ReadOnlyList { Tags = { "a" } }),
                "ReadOnlyList.Tags has no public setter",
                "init"
            },
            { static () => Write<string>(null!), "null", "" },
        };

    [Fact]
    [Trait("Tier", "All")]
    public void Ordinary_commands_round_trip()
    {
        Comes(5L);
        Comes("text \u00e9\n");
        Comes(new Visit("home"));
        Comes<Marked>(new Known(double.Epsilon, -0.0, float.MaxValue, 0.1m));
        Comes<Marked>(new Marked());
        Comes(new Needy { Name = "n" });
        Comes(new ReadOnlyList());
        Comes(new Dto());
        Comes(
            new Ignoring
            {
                Key = "k",
                Cache = new object(),
                Field = 7,
            }
        );
        Comes(new Point(1, 2));
        Comes(new Immutable(5, "n"));
        Comes<Immutable[]>([new Immutable(5, null)]);
        Comes(new Open { Extra = { ["more"] = JsonElement.Parse("[1]") } });
        Comes<Visit?[]>([null, new Visit("a")]);
        Comes(new Tree("root", [new Tree("leaf", [])]));
        Comes(
            new Much(
                new Dictionary<string, int> { ["b"] = 1, ["a"] = 2 },
                new Dictionary<Guid, Visit> { [new Guid("11111111-2222-3333-4444-555555555555")] = new Visit("x") },
                [3, 1, 2],
                DateTime.UnixEpoch.AddTicks(7),
                new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.FromHours(2)),
                new DateOnly(2026, 1, 2),
                TimeSpan.FromTicks(5),
                DayOfWeek.Friday,
                [1, 2, 255],
                new Uri("http://n1/"),
                null,
                new Version(1, 2),
                new Money(500),
                5
            )
        );
    }

    [Fact]
    public void Source_generated_commands_are_validated_the_same_way()
    {
        var codec = new CommandCodec<Generated>(GeneratedContext.Default.Generated);

        Assert.True(codec.TryReadCommitted(codec.Write(new Generated("a", [1])), out Generated? read));
        Assert.Equal("a", read.Name);
        Assert.Contains(
            "Generated.Name is null",
            Assert.ThrowsAny<JsonException>(() => codec.Write(new Generated(null!, []))).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void The_leader_admits_only_commands_that_its_state_machine_can_read()
    {
        CommandCodec<Marked> codec = Codec<Marked>();

        Assert.True(codec.TryReadCommitted(codec.Admit("{}"u8.ToArray()).Span, out _));
        foreach (string bytes in (string[])["", "null", "{", "5", """{"$type":"newer"}"""])
        {
            RejectedException refused = Assert.Throws<RejectedException>(() => codec.Admit(TestCluster.Encode(bytes)));
            Assert.Equal(RejectReason.Malformed, refused.Reason);
        }

        Assert.Contains("'page'", Refuse("{}"u8.ToArray()), StringComparison.Ordinal);
        Assert.Contains("'title'", Refuse("""{"page":"a","title":"b"}"""u8.ToArray()), StringComparison.Ordinal);
        Assert.Contains("Visit.Page is null", Refuse("""{"page":null}"""u8.ToArray()), StringComparison.Ordinal);

        RejectedException closed = Assert.Throws<RejectedException>(() =>
            Codec<Closed>().Admit("""{"a":1}"""u8.ToArray())
        );
        Assert.Contains("[JsonExtensionData]", closed.Message, StringComparison.Ordinal);

        // For a type without derived types, a discriminator is just another unknown member.
        Assert.Throws<RejectedException>(() => Codec<Visit>().Admit("""{"$type":"newer","page":"a"}"""u8.ToArray()));
    }

    private static string Refuse(byte[] visit) =>
        Assert.Throws<RejectedException>(() => Codec<Visit>().Admit(visit)).Message;

    private static CommandCodec<T> Codec<T>() => new(JsonSerializerOptions.Web.GetTypeInfo<T>());

    private static byte[] Write<T>(T command) => Codec<T>().Write(command);

    private static void Comes<T>(T command)
    {
        CommandCodec<T> codec = Codec<T>();
        byte[] bytes = codec.Write(command);

        Assert.True(codec.TryReadCommitted(bytes, out T? read));
        Assert.Equal(command!.GetType(), read.GetType());
        Assert.Equal(
            JsonSerializer.Serialize(command, JsonSerializerOptions.Web),
            JsonSerializer.Serialize(read, JsonSerializerOptions.Web)
        );
        Assert.Equal(bytes, codec.Admit(bytes).ToArray());
    }

    internal abstract record Order;

    internal sealed record Deposit(long Amount) : Order;

    internal record Base
    {
        public Visit? Visit { get; init; }
    }

    internal sealed record Derived(long Amount) : Base;

    internal sealed record Batch(IReadOnlyList<Base> Items);

    [JsonDerivedType(typeof(Known), "known")]
    internal record Marked;

    internal sealed record Known(double Least, double Zero, float Large, decimal Tenth) : Marked;

    internal sealed record Unmarked : Marked;

    internal sealed record Visit(string Page);

    internal readonly record struct Point(int X, int Y);

    internal sealed record Tree(string Name, IReadOnlyList<Tree> Below);

    // Has no constructor that the JSON serializer can use.
    internal sealed class Plain
    {
        internal Plain(int one = 1, int two = 2) => Sum = one + two;

        public int Sum { get; }
    }

    internal sealed class Needy
    {
        public required string Name { get; init; }
    }

    internal sealed class Fields
    {
#pragma warning disable CA1051 // A common beginner's mistake.
        public string? Key;
#pragma warning restore CA1051
    }

    internal sealed class Unset
    {
        public Unset() { }

        internal Unset(string name) => Name = name;

        public string? Name { get; }
    }

    internal sealed class ReadOnlyList
    {
        public List<string> Tags { get; } = [];
    }

    // A common pattern: the property is initialized to null! and assigned before use.
    internal sealed class Dto
    {
        public string Name { get; set; } = null!;

        public int Twice => 2 * Count;

        public int Count { get; set; } = 4;

        public string Kind { get; } = "dto";
    }

    internal sealed class Immutable(long amount, string? name)
    {
        public long Amount { get; } = amount;

        public string? Name { get; private set; } = name;
    }

    internal sealed class Open
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement> Extra { get; } = [];
    }

    internal sealed class Closed
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Extra { get; }
    }

    internal sealed class Ignoring
    {
        public string? Key { get; init; }

        [JsonIgnore]
        public object? Cache { get; init; }

#pragma warning disable CA1051 // A common beginner's mistake.
        [JsonIgnore]
        public int Field;
#pragma warning restore CA1051
    }

    internal sealed record Much(
        Dictionary<string, int> Counts,
        IReadOnlyDictionary<Guid, Visit> Visits,
        HashSet<int> Numbers,
        DateTime At,
        DateTimeOffset There,
        DateOnly Day,
        TimeSpan Lasts,
        DayOfWeek Weekday,
        byte[] Bytes,
        Uri Page,
        string? Note,
        Version Version,
        Money Price,
        object Anything
    );

    [JsonConverter(typeof(MoneyConverter))]
    internal sealed class Money(long cents)
    {
        internal long Cents => cents;
    }

    internal sealed class MoneyConverter : JsonConverter<Money>
    {
        public override Money Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetInt64());

        public override void Write(Utf8JsonWriter writer, Money value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value.Cents);
    }
}

internal sealed record Generated(string Name, int[] Numbers);

[JsonSerializable(typeof(Generated))]
internal sealed partial class GeneratedContext : JsonSerializerContext;
