using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Tests;

/// <summary>A release reads the commands of another one, and its contract predicts whether it can.</summary>
public sealed partial class UnsetPropertyTests
{
    [Fact]
    public void An_unset_property_is_ignored_by_a_release_that_lacks_it()
    {
        Assert.Equal(new Put("k"), Read<Noted, Put>(new Noted("k")));
        Assert.Equal(new Put("k"), Read<Surrounded, Put>(new Surrounded(null, null, "k")));
        Assert.Equal(new Put("k"), Read<Initialized, Put>(new Initialized("k")));
        Assert.Equal(new Put("k"), Read<Validated, Put>(new Validated("k")));
        Assert.Equal(new Put("k"), Read<Sell, Put>(new Sell("k")));
        Assert.Equal(new Buy("k"), Read<NewOrder, OldOrder>(new NewBuy("k")));
        Assert.Equal(new Point(1), Read<Point3, Point>(new Point3 { X = 1 }));
    }

    [Fact]
    public void Unset_properties_are_ignored_in_nested_values()
    {
        Batch<Put> read = Read<Batch<Noted>, Batch<Put>>(new([new("a"), new("b")], new() { ["c"] = new("c") }));

        Assert.Equal("a b c", string.Join(' ', read.List.Append(read.Map["c"]).Select(static put => put.Key)));
        Assert.Equal(new Point(1), Read<Box<Point3?>, Box<Point?>>(new(new Point3 { X = 1 })).Value);
    }

    [Fact]
    public void A_command_that_a_release_cannot_read_is_recognized_from_its_contract()
    {
        Refuse<Noted, Put>(new Noted("k", "n"), "property 'note'");
        Refuse<Initialized, Put>(new Initialized("k") { Currency = null }, "property 'currency'");
        Refuse<Initialized, Put>(new Initialized("k") { Tags = ["t"] }, "property 'tags'");
        Refuse<Initialized, Put>(new Initialized("k") { Day = DayOfWeek.Sunday }, "property 'day'");
        Refuse<Batch<Noted>, Batch<Put>>(new([new("a"), new("b", "n")], []), "property 'note'");
        Refuse<NewOrder, OldOrder>(new Sell("k"), "kind 'sell'");
        Refuse<NewOrder, Lenient>(new Sell("k"), "kind 'sell'");
        Refuse<Point, Put>(new Point(1), "property 'x'");
        Refuse<Empty, Put>(new Empty(), "requires the property 'key'");
        Refuse<Box<NewColor>, Box<OldColor>>(new(NewColor.Blue), "value 'Blue'");
        Assert.Equal(OldColor.Red, Read<Box<NewColor>, Box<OldColor>>(new(NewColor.Red)).Value);
    }

    [Fact]
    public void Lists_with_preserved_references_are_marked_and_checked()
    {
        var options = new JsonSerializerOptions(JsonSerializerOptions.Web)
        {
            ReferenceHandler = ReferenceHandler.Preserve,
        };
        options.MakeReadOnly();
        CommandCodec<List<Point3>> writer = Codec<List<Point3>>(options);
        CommandCodec<List<Point>> reader = Codec<List<Point>>(options);

        Assert.True(reader.TryReadCommitted(writer.Write([new Point3 { X = 1 }]), out List<Point>? read));
        Assert.Equal([new Point(1)], read);
        Assert.NotNull(reader.Contract.FindUnreadable(writer.Write([new Point3 { Z = 1 }])));
    }

    [Fact]
    public void A_changed_default_applies_only_to_commands_that_predate_the_property()
    {
        Assert.Equal("none", Read<Noted, Redefaulted>(new Noted("k")).Note);
        Assert.Equal("other", Read<Put, Redefaulted>(new Put("k")).Note);
    }

    [Fact]
    public void A_type_that_declares_a_property_as_removed_reads_a_set_one() =>
        Assert.Equal(new Trimmed("k"), Read<Noted, Trimmed>(new Noted("k", "n")));

    [Fact]
    public void Apart_from_whitespace_the_encoding_is_that_of_earlier_releases()
    {
        string json = Encoding.UTF8.GetString(Codec<Noted>().Write(new Noted("k")));

        Assert.Equal("{\"key\":\"k\",\"note\":\t\r\"none\"}\t\n", json);
    }

    [Fact]
    public void The_leader_marks_the_unset_properties_of_a_remote_clients_command()
    {
        ReadOnlyMemory<byte> unset = Codec<Noted>().Admit("""{ "Note": "none", "key": "k" }"""u8.ToArray());
        ReadOnlyMemory<byte> set = Codec<Noted>().Admit("{\"key\":\t\"k\",\r\n\t\"note\":\t\"n\"}"u8.ToArray());

        Assert.True(Codec<Put>().TryReadCommitted(unset.Span, out _));
        Assert.Throws<UnknownCommandException>(() => Codec<Put>().TryReadCommitted(set.Span, out _));
    }

    [Fact]
    public void Source_generated_metadata_has_the_same_defaults_and_contract()
    {
        var codec = new CommandCodec<Initialized>(Generated.Default.Initialized);
        byte[] point = new CommandCodec<Point3>(Generated.Default.Point3).Write(new Point3 { X = 1 });

        Assert.Equal(Codec<Initialized>().Write(new Initialized("k")), codec.Write(new Initialized("k")));
        Assert.Equal(Codec<Point3>().Write(new Point3 { X = 1 }), point);
        Assert.Equal(Codec<Initialized>().Contract.Encoded, codec.Contract.Encoded);
    }

    [Fact]
    public void A_recursive_contract_survives_encoding_and_a_truncated_one_is_ignored()
    {
        byte[] encoded = Codec<Tree>().Contract.Encoded;

        Assert.Equal(encoded, new CommandContract(CommandContract.TryRead(encoded)!.Root.Shape).Encoded);

        // The only valid prefix is the part that release 0.6.0 reads.
        CommandContract? names = Assert.Single(
            Enumerable.Range(0, encoded.Length).Select(length => CommandContract.TryRead(encoded[..length])),
            static read => read is not null
        );
        Assert.False(names!.IsComplete);
    }

    [Fact]
    public void Enum_names_are_checked_in_keys_and_behind_the_converter_of_a_property()
    {
        Refuse<Named<NewSize>, Named<OldSize>>(new(NewSize.Large), "value 'Large'");
        Refuse<Named<NewSize?>, Named<OldSize?>>(new(NewSize.Large), "value 'Large'");
        Refuse<Dictionary<NewSize, int>, Dictionary<OldSize, int>>(new() { [NewSize.Large] = 1 }, "value 'Large'");
        Refuse<Dictionary<NewColor, int>, Dictionary<OldColor, int>>(new() { [NewColor.Blue] = 1 }, "value 'Blue'");
        Assert.Equal(OldSize.Small, Read<Named<NewSize?>, Named<OldSize?>>(new(NewSize.Small)).Value);
        Assert.Single(Read<Dictionary<NewSize, int>, Dictionary<OldSize, int>>(new() { [NewSize.Small] = 1 }));
    }

    [Fact]
    public void Defaults_are_known_although_the_constructor_rejects_them_together()
    {
        Assert.Equal(new Put("k"), Read<Either, Put>(new Either("k")));
        Refuse<Either, Put>(new Either("k", limit: 1), "property 'limit'");
    }

    [Fact]
    public void A_value_that_depends_on_an_argument_is_not_a_default()
    {
        CommandCodec<Approved> writer = Codec<Approved>();
        writer.Write(new Approved(1));
        byte[] bytes = writer.Write(new Approved(5000) { NeedsApproval = false });

        Assert.Equal("{\"x\":5000,\"needsApproval\":false,\"limit\":\t\r3}\t\n", Encoding.UTF8.GetString(bytes));
        Refuse<Measured, Box<Put>>(new Measured(new Put("k")), "property 'isLong'");
    }

    [Fact]
    public void Marks_in_a_command_that_no_node_serialized_are_ordinary_whitespace()
    {
        byte[] input = "{\"key\":\"k\",\"note\":\t\r\"set\"}"u8.ToArray();

        Assert.NotNull(Codec<Put>().Contract.FindUnreadable(Codec<Noted>().Admit(input).Span));
        Assert.Throws<RejectedException>(() => Codec<Put>().Admit(input));
        Assert.Throws<RejectedException>(() => Codec<Put>().Admit("{\"key\":\"\t\r\"}"u8.ToArray()));
    }

    [Fact]
    public void A_reference_needs_no_required_properties()
    {
        var options = new JsonSerializerOptions(JsonSerializerOptions.Web)
        {
            ReferenceHandler = ReferenceHandler.Preserve,
        };
        options.MakeReadOnly();
        var shared = new NewItem { Size = NewSize.Small };
        byte[] bytes = Codec<List<NewItem>>(options).Write([shared, shared, new NewItem { Size = NewSize.Small }]);
        CommandCodec<List<Item>> reader = Codec<List<Item>>(options);

        Assert.Null(reader.Contract.FindUnreadable(bytes));
        Assert.True(reader.TryReadCommitted(bytes, out List<Item>? read));
        Assert.Same(read[0], read[1]);
    }

    [Fact]
    public void Source_generation_honors_the_initializer_of_a_missing_property()
    {
        var codec = new CommandCodec<Initialized>(Generated.Default.Initialized);

        Assert.True(codec.TryReadCommitted(Codec<Put>().Write(new Put("k")), out Initialized? read));

        Assert.Equal("EUR", read.Currency);
        Assert.Empty(read.Tags);
        Assert.Null(codec.TakeWarning());
    }

    [Fact]
    public void An_initializer_that_source_generation_ignores_is_reported_once()
    {
        var codec = new CommandCodec<Initialized>(new OverwritingResolver().Options.GetTypeInfo<Initialized>());

        Assert.True(codec.TryReadCommitted(Codec<Put>().Write(new Put("k")), out Initialized? read));
        Assert.Null(read.Currency);
        Assert.Contains(": Initialized.currency. ", codec.TakeWarning(), StringComparison.Ordinal);
        Assert.Null(codec.TakeWarning());
        Assert.Null(Codec<Initialized>().TakeWarning());
        Assert.Null(new CommandCodec<Point3>(Generated.Default.Point3).TakeWarning());
    }

    private static TReader Read<TWriter, TReader>(TWriter command)
    {
        byte[] bytes = Codec<TWriter>().Write(command);
        CommandCodec<TReader> reader = Codec<TReader>();

        Assert.Null(CommandContract.TryRead(reader.Contract.Encoded)!.FindUnreadable(bytes));
        Assert.Equal(bytes, reader.Admit(bytes).ToArray());
        Assert.True(reader.TryReadCommitted(bytes, out TReader? read));
        return read;
    }

    private static void Refuse<TWriter, TReader>(TWriter command, string reason)
    {
        byte[] bytes = Codec<TWriter>().Write(command);
        CommandCodec<TReader> reader = Codec<TReader>();

        string? found = CommandContract.TryRead(reader.Contract.Encoded)!.FindUnreadable(bytes);
        Assert.Contains(reason, found, StringComparison.Ordinal);
        Assert.Throws<UnknownCommandException>(() => reader.TryReadCommitted(bytes, out _));
    }

    private static CommandCodec<T> Codec<T>(JsonSerializerOptions? options = null) =>
        new((options ?? JsonSerializerOptions.Web).GetTypeInfo<T>());

    internal sealed record Empty;

    internal sealed record Put(string Key);

    internal sealed record Noted(string Key, string Note = "none");

    internal sealed record Redefaulted(string Key, string Note = "other");

    internal sealed record Surrounded(int? First, string? Second, string Key, DateTime Third = default, int Last = 7);

    internal sealed record Initialized(string Key)
    {
        public string? Currency { get; init; } = "EUR";

        public IReadOnlyList<string> Tags { get; init; } = [];

        [JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))]
        public DayOfWeek Day { get; set; } = DayOfWeek.Friday;
    }

    internal sealed class Validated(string key)
    {
        public string Key { get; } = key.Length > 0 ? key : throw new ArgumentException("It is empty.", nameof(key));

        [JsonPropertyOrder(-1)]
        public int Priority { get; init; } = 3;
    }

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
    internal sealed record Lenient(string Key);

    [GraftRemoved("note")]
    internal sealed record Trimmed(string Key);

    internal sealed class Either(string? key = null, int limit = 0, DateTime until = default)
    {
        public string? Key { get; } = key ?? (limit > 0 ? null : throw new ArgumentNullException(nameof(key)));

        public int Limit { get; } = limit;

        public DateTime Until { get; } = until;
    }

    internal sealed record Approved(int X)
    {
        public bool NeedsApproval { get; init; } = X > 1000;

        public int Limit { get; init; } = 3;
    }

    internal sealed record Measured(Put Value)
    {
        public bool IsLong { get; init; } = Value.Key.Length > 9;
    }

    internal sealed class Item
    {
        public required NewSize Size { get; set; }
    }

    internal sealed class NewItem
    {
        public required NewSize Size { get; set; }

        public int Count { get; set; }
    }

    internal sealed record Named<T>([property: JsonConverter(typeof(JsonStringEnumConverter))] T Value);

    internal enum OldSize
    {
        [JsonStringEnumMemberName("s")]
        Small,
    }

    internal enum NewSize
    {
        [JsonStringEnumMemberName("s")]
        Small,
        Large,
    }

    internal readonly record struct Point(int X);

    internal readonly record struct Point3
    {
        public int X { get; init; }

        public int Z { get; init; }
    }

    internal sealed record Box<T>(T Value);

    internal sealed record Batch<T>(T[] List, Dictionary<string, T> Map);

    internal sealed record Tree(Tree[] Children, OldOrder Order, OldColor Color);

    [JsonDerivedType(typeof(Buy), 1)]
    internal abstract record OldOrder;

    internal sealed record Buy(string Key) : OldOrder;

    [JsonDerivedType(typeof(NewBuy), 1)]
    [JsonDerivedType(typeof(Sell), "sell")]
    internal abstract record NewOrder;

    internal sealed record NewBuy(string Key, int Limit = 5) : NewOrder;

    internal sealed record Sell(string Key, bool IsShort = false) : NewOrder;

    [JsonConverter(typeof(JsonStringEnumConverter<OldColor>))]
    internal enum OldColor
    {
        Red,
    }

    [JsonConverter(typeof(JsonStringEnumConverter<NewColor>))]
    internal enum NewColor
    {
        Red,
        Blue,
    }

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(Initialized))]
    [JsonSerializable(typeof(Point3))]
    internal sealed partial class Generated : JsonSerializerContext;
}
