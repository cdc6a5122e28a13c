using System.Text.Json.Serialization;
using Graft.Guide.Tests;
using static Graft.Tests.AppRelease;

namespace Graft.Tests;

internal enum Verdict
{
    /// <summary>All commands are accepted throughout a rollout and a rollback.</summary>
    Works,

    /// <summary>As <see cref="Works"/>, but the additions are rejected until every member has the edit.</summary>
    RejectedWhenProposed,

    /// <summary>A node with the edit doesn't serve.</summary>
    RefusedAtStart,
}

/// <summary>Two releases, and what the messages about their difference must contain.</summary>
internal sealed record ReleaseEdit(
    Verdict Verdict,
    Types Before,
    Types After,
    string Type = "",
    string Member = "",
    string Remedy = ""
)
{
    /// <summary>Whether the contracts conflict, although the commands that were sent don't.</summary>
    internal bool IsIncompatible { get; init; }
}

internal static class ReleaseEdits
{
    private const string Declare = "[GraftRemoved(";
    private const string KeepType = "Keep the previous type";
    private const string GiveDefault = "constant default";

    private static readonly Types<Put> Plain = Of<Put>(x => $"{x.Key} ", new Put("k"));
    private static readonly Types<Checked> Validating = Of<Checked>(x => $"{x.Key} ", new Checked("k"));
    private static readonly Types<Noted> WithNote = Of<Noted>(x => $"{x.Key} {x.Note}", new Noted("k"));
    private static readonly Types<Noted> NoteSet = Of<Noted>(x => $"{x.Key}", new Noted("k", "n"), new Noted("k"));
    private static readonly Types<Box<int>> Integer = Value(2, -7);
    private static readonly Types<Box<Old.Speed>> Speeds = Value(Old.Speed.Slow, Old.Speed.Fast);
    private static readonly Types<Old.Job> Jobs = Of<Old.Job>(x => $"{x}", new Old.Start(1));
    private static readonly Types<New.Job> MoreJobs = Of<New.Job>(x => $"{x}", new New.Start(1));

    private static readonly Types<Release1.Order> Guide1 = Of<Release1.Order>(
        x => $"{x.Count} {x.Shipping} False",
        new Release1.Order(2, Release1.Shipping.Express, "n")
    );

    private static readonly Types<Release2.Order> Guide2 = Of<Release2.Order>(
        x => $"{x.Count} {x.Shipping} {x.IsGift}{(x as Release2.Cancel)?.Id}",
        new Release2.Order(2, Release2.Shipping.Express, "n")
    );

    private static readonly Types<Release3.Order> Guide3 = Of<Release3.Order>(
        x => $"{x.Units} {x.Shipping} {x.IsGift}{(x as Release3.Cancel)?.Id}",
        new Release3.Order(3, Release3.Shipping.Pickup, IsGift: true),
        new Release3.Cancel("7")
    );

    internal static SortedDictionary<string, ReleaseEdit> All { get; } =
        new(StringComparer.Ordinal)
        {
            // The recipes of docs/library/versioning.md.
            ["follow the guide to release 2"] = Works(Guide1, Guide2),
            ["follow the guide to release 3"] = Works(Guide2, Guide3),
            ["add a property"] = Works(Plain, WithNote),
            ["give a property a default"] = Works(Of<Required>(x => $"{x.Key}", new Required("k", "n")), NoteSet),
            ["remove a property with a declaration"] = Works(NoteSet, Of<Trimmed>(x => $"{x.Key}", new Trimmed("k"))),
            ["widen int to long"] = Works(Integer, Value(2L)),
            ["widen int to decimal"] = Works(Integer, Value(2M)),
            ["append an enum member"] = Works(Speeds, Value(Appended.Speed.Fast)),
            ["derive a kind from the only command type"] = Works(Plain, Of<Base>(x => $"{x.Key} ", new Base("k"))),
            ["rename a property and keep its JSON name"] = Works(Plain, Of<Kept>(x => $"{x.Id} ", new Kept("k"))),
            ["rename a kind and keep its discriminator"] = Works(
                Of<Old.Job>(x => $"{((Old.Start)x).Id}", new Old.Start(1)),
                Of<Kinds>(x => $"{((Begin)x).Id}", new Begin(1))
            ),
            ["rename an enum member and keep its JSON name"] = Works(Numbers(Old.Speed.Fast), Numbers(Aliased.Quick)),
            ["rename an enum member with a declaration"] = Works(Numbers(Old.Speed.Fast), Numbers(Renamed.Quick)),

            // Other harmless edits.
            ["add an initialized property"] = Works(Plain, Of<Tagged>(x => $"{x.Key} ", new Tagged("k"))),
            ["add a parameter to a validating constructor"] = Works(
                Validating,
                Of<CheckedParameter>(x => $"{x.Key} {x.Note}", new CheckedParameter("k"))
            ),
            ["change an initializer of a validating type"] = Works(
                Of<CheckedSparse>(x => $"{x.Note}", new CheckedSparse("k")),
                Of<CheckedNote>(x => $"{x.Note}", new CheckedNote("k"))
            ),
            ["remove a property that was never set"] = Works(WithNote, Plain) with { IsIncompatible = true },
            ["insert a member into a string enum"] = Works(Value(Old.Color.Red), Value(New.Color.Red)),
            ["move an alias of the last enum member"] = Works(Numbers(Old.Level.High), Numbers(New.Level.High)),
            ["add a flag"] = Works(Numbers(Old.Rights.All), Numbers(New.Rights.Read | New.Rights.Write)),
            ["change a list to an array"] = Works(Items<List<int>>([2, 1]), Items<int[]>([2, 1])),
            ["change a Guid to a string"] = Works(Value(Guid.AllBitsSet), Value($"{Guid.AllBitsSet}")),
            ["narrow a number that was always small"] = Works(Value(2L), Integer) with { IsIncompatible = true },
            ["add a property to a default object"] = Works(
                Of<Sparse<Put3>>(x => $"{x.Value.Size}", new Sparse<Put3>()),
                Of<Sparse<Put4>>(x => $"{x.Value.Size}", new Sparse<Put4>())
            ),

            ["set a new property"] = Rejected(Plain, WithNote.Adding(new Noted("k", "n")), "Put", "'note'", Declare),
            ["set a new property that the old type skips"] = Rejected(
                Of<Lenient>(x => $"{x.Key} ", new Lenient("k")),
                WithNote.Adding(new Noted("k", "n")),
                "Lenient",
                "'note'",
                Declare
            ),
            ["send a new kind"] = Rejected(Jobs, MoreJobs.Adding(new New.Stop(1)), "Job", "'stop'", Declare),
            ["send a new kind that the old type ignores"] = Rejected(
                Of<Tolerant>(x => $"{x.Key} ", new Tolerant("k")),
                Of<Extended>(x => $"{x.Key} ", new Extended("k")).Adding(new Added()),
                "Tolerant",
                "'added'",
                Declare
            ),
            ["send a new enum number"] = Rejected(
                Speeds,
                Value(Appended.Speed.Fast).Adding(new Box<Appended.Speed>(Appended.Speed.Instant)),
                "Speed",
                "'Instant'",
                Declare
            ),
            ["send a new enum name"] = Rejected(
                Value(Old.Color.Red),
                Value(New.Color.Red).Adding(new Box<New.Color>(New.Color.Blue)),
                "Color",
                "'Blue'",
                Declare
            ),
            ["send a new enum key"] = Rejected(
                Of(Keys<Old.Speed>, new Dictionary<Old.Speed, int> { [Old.Speed.Fast] = 1 }),
                Of<Dictionary<Appended.Speed, int>>(Keys)
                    .Adding(new Dictionary<Appended.Speed, int> { [Appended.Speed.Instant] = 1 }),
                "Speed",
                "'Instant'",
                Declare
            ),
            ["send a new flag"] = Rejected(
                Numbers(Old.Rights.All),
                Numbers(New.Rights.Read).Adding(new Box<New.Rights>(New.Rights.All)),
                "Rights",
                "'Delete'",
                Declare
            ),
            ["send a number beyond the old range"] = Rejected(
                Integer,
                Value(2L).Adding(new Box<long>(1L << 40)),
                "Int32",
                "'value'",
                KeepType
            ),
            ["send a fraction"] = Rejected(
                Integer,
                Value(2M).Adding(new Box<decimal>(2.0M)),
                "Int32",
                "'value'",
                KeepType
            ),
            ["send a null number"] = Rejected(
                Integer,
                Value<int?>(2).Adding(new Box<int?>(null)),
                "Box",
                "'value'",
                "nullable"
            ),
            ["send a null string"] = Rejected(
                Plain,
                Of<Optional>(x => $"{x.Key} ", new Optional("k")).Adding(new Optional(Key: null)),
                "Put",
                "'key'",
                "nullable"
            ),
            ["send a new union case"] = Rejected(
                Of<Old.Key>(x => $"{x.Value}", new Old.Key(true)),
                Of<New.Key>(x => $"{x.Value}", new New.Key(true)).Adding(new New.Key("k")),
                "Key",
                "",
                Declare
            ),
            ["remove a required property at once"] = Rejected(
                Of<Required>(x => $"{x.Key}", new Required("k", "n")),
                Of<Trimmed>(x => $"{x.Key}").Adding(new Trimmed("k")),
                "Required",
                "'note'",
                GiveDefault
            ) with
            {
                IsIncompatible = true,
            },
            ["switch an enum to names"] = Rejected(
                Numbers(Old.Speed.Fast),
                Numbers<Named.Speed>().Adding(new Box<Named.Speed>(Named.Speed.Fast)),
                "Speed",
                "",
                "numbers and names"
            ) with
            {
                IsIncompatible = true,
            },

            ["insert an enum member"] = Refused(Speeds, Value(Inserted.Speed.Medium), "Speed", "'Fast'", "at the end"),
            ["remove an enum member"] = Refused(Speeds, Value(Short.Speed.Slow), "Speed", "'Fast'", Declare),
            ["rename an enum member"] = Refused(Speeds, Value(Bare.Speed.Quick), "Speed", "'Fast'", "RenamedTo"),
            ["renumber a flag"] = Refused(
                Numbers(Old.Rights.All),
                Numbers(Inserted.Rights.Read),
                "Rights",
                "'Write'",
                "at the end"
            ),
            ["remove a property that was set"] = Refused(NoteSet, Plain, "Put", "'note'", Declare),
            ["skip a property without a declaration"] = Refused(
                NoteSet,
                Of<Lenient>(x => $"{x.Key}", new Lenient("k")),
                "Lenient",
                "'note'",
                Declare
            ),
            ["ignore a property"] = Refused(
                NoteSet,
                Of<Ignoring>(x => $"{x.Key}", new Ignoring("k")),
                "Ignoring",
                "'note'",
                Declare
            ),
            ["ignore a parameter"] = Refused(
                NoteSet,
                Of<Dropping>(x => $"{x.Key}", new Dropping("k")),
                "Dropping",
                "'note'",
                Declare
            ),
            ["remove a default that commands rely on"] = Refused(
                Of<Old.Omitting>(x => $"{x.Note}", new Old.Omitting()),
                Of<Counting>(x => $"{x.Note}", new Counting(1)),
                "Counting",
                "'note'",
                "Keep the previous default"
            ),
            ["renumber an enum's default"] = Refused(
                Of<Sparse<Old.Speed>>(x => $"{x.Value}", new Sparse<Old.Speed>()),
                Of<Sparse<Shifted>>(x => $"{x.Value}", new Sparse<Shifted>()),
                "Shifted",
                "'Slow'",
                "at the end"
            ),
            ["rename a property"] = Refused(Plain, Value("k"), "Box", "'key'", "[JsonPropertyName]"),
            ["add a required property"] = Refused(
                Plain,
                Of<Required>(x => $"{x.Key}", new Required("k", "n")),
                "Required",
                "'note'",
                GiveDefault
            ),
            ["add a property with a varying default"] = Refused(
                Plain,
                Of<Varying>(x => $"{x.Key} {x.Id}", new Varying("k")),
                "Varying",
                "'id'",
                GiveDefault
            ),
            ["add a varying default to a validating type"] = Refused(
                Validating,
                Of<CheckedId>(x => $"{x.Key} {x.Id}", new CheckedId("k")),
                "CheckedId",
                "'id'",
                "constructor parameter"
            ),
            ["change a default that commands rely on"] = Refused(
                Of<Old.Omitting>(x => $"{x.Note}", new Old.Omitting()),
                Of<New.Omitting>(x => $"{x.Note}", new New.Omitting()),
                "Omitting",
                "'note'",
                "Keep the previous default"
            ),
            ["remove a kind"] = Refused(Of<New.Job>(x => $"{x}", new New.Stop(1)), Jobs, "Job", "'stop'", Declare),
            ["make the only command type abstract"] = Refused(Plain, Jobs, "Job", "abstract", "derive the new kinds"),
            ["narrow a number"] = Refused(Value(1L << 40), Integer, "Int32", "'value'", KeepType),
            ["change float to double"] = Refused(Value(0.1F), Value(0.1), "Double", "'value'", KeepType),
            ["change a number to a string"] = Refused(Integer, Value("2"), "String", "'value'", KeepType),
            ["change DateTime to DateTimeOffset"] = Refused(
                Value(DateTime.UnixEpoch),
                Value(DateTimeOffset.UnixEpoch),
                "DateTimeOffset",
                "'value'",
                KeepType
            ),
            ["change a list to a set"] = Refused(
                Items<List<int>>([1, 1]),
                Items<HashSet<int>>([1]),
                "HashSet",
                "'value'",
                KeepType
            ),
            ["make a nullable number required"] = Refused(Value<int?>(null, 2), Integer, "Box", "'value'", "nullable"),
        };

    private static ReleaseEdit Works(Types before, Types after) => new(Verdict.Works, before, after);

    private static ReleaseEdit Rejected(Types before, Types after, string type, string member, string remedy) =>
        new(Verdict.RejectedWhenProposed, before, after, type, member, remedy);

    private static ReleaseEdit Refused(Types before, Types after, string type, string member, string remedy) =>
        new(Verdict.RefusedAtStart, before, after, type, member, remedy);

    private static Types<Box<T>> Value<T>(params T[] values) =>
        Of(x => $"{x.Value}", Array.ConvertAll(values, static value => new Box<T>(value)));

    private static Types<Box<T>> Numbers<T>(params T[] values)
        where T : struct, Enum => Value(values) with { Describe = static x => x.Value.ToString("D") };

    private static Types<Box<T>> Items<T>(T items)
        where T : IEnumerable<int> => Of(x => $"{string.Join(',', x.Value)}", new Box<T>(items));

    private static FormattableString Keys<T>(Dictionary<T, int> map)
        where T : notnull => $"{string.Join(',', map.Keys)}";

    internal sealed record Put(string Key);

    internal sealed record Optional(string? Key);

    internal sealed record Noted(string Key, string Note = "");

    internal sealed record Required(string Key, string Note);

    [GraftRemoved("note")]
    internal sealed record Trimmed(string Key);

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
    internal sealed record Lenient(string Key);

    internal sealed record Ignoring(string Key)
    {
        [JsonIgnore]
        public string Note { get; init; } = "";
    }

    internal sealed record Dropping(string Key, [property: JsonIgnore] string Note = "");

    internal sealed record Counting(
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Note
    );

    internal enum Shifted
    {
        Unknown,
        Slow,
        Fast,
    }

    internal sealed record Kept([property: JsonPropertyName("key")] string Id);

    internal sealed record Tagged(string Key)
    {
        public IReadOnlyList<string> Tags { get; init; } = [];
    }

    internal sealed record Varying(string Key)
    {
        public Guid Id { get; init; } = Guid.NewGuid();
    }

    internal record Checked(string Key)
    {
        public string Key { get; } = Key.StartsWith('k') ? Key : throw new ArgumentException("Invalid.", nameof(Key));
    }

    internal sealed record CheckedParameter(string Key, string Note = "") : Checked(Key);

    internal sealed record CheckedId(string Key) : Checked(Key)
    {
        public Guid Id { get; init; } = Guid.NewGuid();
    }

    internal sealed record CheckedSparse(string Key) : Checked(Key)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Note { get; init; }
    }

    internal sealed record CheckedNote(string Key) : Checked(Key)
    {
        public string? Note { get; init; } = "none";
    }

    internal sealed record Put3
    {
        public int Size { get; init; } = 3;
    }

    internal sealed record Put4
    {
        public int Size { get; init; } = 3;

        public int Weight { get; init; } = 4;
    }

    internal sealed record Sparse<T>
        where T : new()
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)]
        public T Value { get; init; } = new();
    }

    [JsonDerivedType(typeof(Derived), "derived")]
    internal record Base(string Key);

    internal sealed record Derived(int Id) : Base("");

    [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true)]
    [JsonDerivedType(typeof(Other), "other")]
    internal record Tolerant(string Key);

    internal sealed record Other() : Tolerant("");

    [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true)]
    [JsonDerivedType(typeof(SameOther), "other")]
    [JsonDerivedType(typeof(Added), "added")]
    internal record Extended(string Key);

    internal sealed record SameOther() : Extended("");

    internal sealed record Added() : Extended("");

    [JsonDerivedType(typeof(Begin), "start")]
    internal abstract record Kinds;

    internal sealed record Begin(int Id) : Kinds;

    internal enum Aliased
    {
        Slow,

        [JsonStringEnumMemberName("Fast")]
        Quick,
    }

    [GraftRemoved("Fast", RenamedTo = nameof(Quick))]
    internal enum Renamed
    {
        Slow,
        Quick,
    }

    internal static class Old
    {
        internal enum Speed
        {
            Slow,
            Fast,
        }

        [JsonConverter(typeof(JsonStringEnumConverter<Color>))]
        internal enum Color
        {
            Red,
        }

        [Flags]
        internal enum Rights
        {
            None = 0,
            Read = 1,
            Write = 2,
            All = 3,
        }

        [JsonDerivedType(typeof(Start), "start")]
        internal abstract record Job;

        internal sealed record Start(int Id) : Job;

        internal sealed record Omitting(
            [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Note = null
        );

        internal enum Level
        {
            Low,
            High,
            Last = High,
        }

        internal union Key(bool, Put);
    }

    internal static class New
    {
        [JsonConverter(typeof(JsonStringEnumConverter<Color>))]
        internal enum Color
        {
            Blue,
            Red,
        }

        [Flags]
        internal enum Rights
        {
            None = 0,
            Read = 1,
            Write = 2,
            Delete = 4,
            All = 7,
        }

        [JsonDerivedType(typeof(Start), "start")]
        [JsonDerivedType(typeof(Stop), "stop")]
        internal abstract record Job;

        internal sealed record Start(int Id) : Job;

        internal sealed record Stop(int Id) : Job;

        internal sealed record Omitting(string? Note = "none");

        internal enum Level
        {
            Low,
            High,
            Top,
            Last = Top,
        }

        internal union Key(bool, Put, string);
    }

    internal static class Appended
    {
        internal enum Speed
        {
            Slow,
            Fast,
            Instant,
        }
    }

    internal static class Inserted
    {
        internal enum Speed
        {
            Slow,
            Medium,
            Fast,
        }

        [Flags]
        internal enum Rights
        {
            None = 0,
            Read = 1,
            List = 2,
            Write = 4,
        }
    }

    internal static class Short
    {
        internal enum Speed
        {
            Slow,
        }
    }

    internal static class Bare
    {
        internal enum Speed
        {
            Slow,
            Quick,
        }
    }

    internal static class Named
    {
        [JsonConverter(typeof(JsonStringEnumConverter<Speed>))]
        internal enum Speed
        {
            Slow,
            Fast,
        }
    }
}
