using System.Text.Json;
using System.Text.Json.Nodes;

namespace Graft.Specification;

/// <summary>Some tests read JSON that Entity Framework wouldn't write, so each provider must seed it.</summary>
public class JsonQueryTests(JsonSetup setup) : JsonQueryRelationalTestBase<JsonSetup>(setup)
{
    private const string Day = "2000-01-01T00:00:00";

    // $ is replaced by the location: optional reference (or), required reference (rr), or collection element (c 1, c
    // 2).
    private static readonly (int Id, string Scenario, string Json)[] BadProperties =
    [
        (
            1,
            "baseline",
            """
            {"NestedOptional": {"Text": "$ no"}, "NestedRequired": {"Text": "$ nr"},
            "NestedCollection": [{"Text": "$ nc 1"}, {"Text": "$ nc 2"}]}
            """
        ),
        (
            2,
            "duplicated navigations",
            """
            {"NestedOptional": {"Text": "$ no"}, "NestedOptional": {"Text": "$ no dupnav"},
            "NestedRequired": {"Text": "$ nr"}, "NestedCollection": [{"Text": "$ nc 1"}, {"Text": "$ nc 2"}],
            "NestedCollection": [{"Text": "$ nc 1 dupnav"}, {"Text": "$ nc 2 dupnav"}],
            "NestedRequired": {"Text": "$ nr dupnav"}}
            """
        ),
        (
            3,
            "duplicated scalars",
            """
            {"NestedOptional": {"Text": "$ no", "Text": "$ no dupprop"},
            "NestedRequired": {"Text": "$ nr", "Text": "$ nr dupprop"},
            "NestedCollection": [
            {"Text": "$ nc 1", "Text": "$ nc 1 dupprop"}, {"Text": "$ nc 2", "Text": "$ nc 2 dupprop"}]}
            """
        ),
        (
            4,
            "empty navigation property names",
            """{"": {"Text": "$ no"}, "": {"Text": "$ nr"}, "": [{"Text": "$ nc 1"}, {"Text": "$ nc 2"}]}"""
        ),
        (
            5,
            "empty scalar property names",
            """
            {"NestedOptional": {"": "$ no"}, "NestedRequired": {"": "$ nr"},
            "NestedCollection": [{"": "$ nc 1"}, {"": "$ nc 2"}]}
            """
        ),
        (
            10,
            "null navigation property names",
            """{null: {"Text": "$ no"}, null: {"Text": "$ nr"}, null: [{"Text": "$ nc 1"}, {"Text": "$ nc 2"}]}"""
        ),
        (
            11,
            "null scalar property names",
            """
            {"NestedOptional": {null: "$ no", "Text": "$ no nonnull"},
            "NestedRequired": {null: "$ nr", "Text": "$ nr nonnull"},
            "NestedCollection": [
            {null: "$ nc 1", "Text": "$ nc 1 nonnull"}, {null: "$ nc 2", "Text": "$ nc 2 nonnull"}]}
            """
        ),
    ];

    protected override async Task Seed21006(Context21006 context)
    {
        await base.Seed21006(context);
        await PutAsync(2, hasDay: true, static part => part.Remove("Number"));
        await PutAsync(3, hasDay: false, static _ => { });
        await PutAsync(4, hasDay: false, static part => part["Number"] = null);
        await PutAsync(5, hasDay: true, static part => part.Remove("NestedRequiredReference"));
        await PutAsync(6, hasDay: true, static part => part["NestedRequiredReference"] = null);

        Task PutAsync(int id, bool hasDay, Action<JsonObject> change)
        {
            return InsertAsync(
                context,
                "Entities",
                ("Id", id),
                ("Name", $"e{id}"),
                ("Collection", new[] { Part($"e{id} c1"), Part($"e{id} c2") }),
                ("OptionalReference", Part($"e{id} or")),
                ("RequiredReference", Part($"e{id} rr"))
            );

            JsonObject Part(string text)
            {
                var part = new JsonObject
                {
                    ["Number"] = 7,
                    ["Text"] = text,
                    ["NestedCollection"] = new JsonArray(Nested($"{text} c1"), Nested($"{text} c2")),
                    ["NestedOptionalReference"] = Nested($"{text} nor"),
                    ["NestedRequiredReference"] = Nested($"{text} nrr"),
                };
                change(part);
                return part;
            }

            JsonObject Nested(string text) =>
                hasDay ? new JsonObject { ["DoB"] = Day, ["Text"] = text } : new JsonObject { ["Text"] = text };
        }
    }

    protected override async Task Seed29219(DbContext context)
    {
        await base.Seed29219(context);
        await InsertAsync(
            context,
            "Entities",
            ("Id", 3),
            ("Reference", new { NonNullableScalar = 30 }),
            ("Collection", new[] { new { NonNullableScalar = 10001 } })
        );
    }

    protected override async Task Seed30028(DbContext context)
    {
        string[] missing = ["", "Collection", "OptionalReference", "RequiredReference"];
        for (int id = 1; id <= missing.Length; id++)
        {
            var root = new JsonObject
            {
                ["RootName"] = $"e{id}",
                ["Collection"] = new JsonArray(Branch($"e{id} c1"), Branch($"e{id} c2")),
                ["OptionalReference"] = Branch($"e{id} or"),
                ["RequiredReference"] = Branch($"e{id} rr"),
            };
            root.Remove(missing[id - 1]);
            await InsertAsync(context, "Entities", ("Id", id), ("Json", root));
        }

        static JsonObject Branch(string name) =>
            new()
            {
                ["BranchName"] = name,
                ["Nested"] = new JsonObject { ["LeafName"] = $"{name} l" },
            };
    }

    protected override Task Seed33046(DbContext context) =>
        InsertAsync(
            context,
            "Reviews",
            ("Id", 1),
            ("Rounds", """[{"RoundNumber":11,"SubRounds":[{"SubRoundNumber":111},{"SubRoundNumber":112}]}]""")
        );

    protected override async Task Seed34960(Context34960 context)
    {
        await base.Seed34960(context);
        await InsertAsync(context, "Entities", ("Id", 4), ("Collection", "null"), ("Reference", "null"));
        await InsertAsync(context, "Junk", ("Id", 1), ("Collection", new { DoB = Day, Text = "junk" }));
        await InsertAsync(context, "Junk", ("Id", 2), ("Reference", new[] { new { DoB = Day, Text = "junk" } }));
    }

    protected override Task SeedJunkInJson(DbContext context)
    {
        return InsertAsync(
            context,
            "Entities",
            ("Id", 1),
            ("Collection", new[] { Part("c11", 11.5, null, 2002, 3), Part("c12", 12.5, null, 2002, 5) }),
            (
                "CollectionWithCtor",
                new[] { Part("c11 ctor", null, true, 2002, 7), Part("c12 ctor", null, false, 2002, 9) }
            ),
            ("Reference", Part("r1", 1.5, null, 2000, 1)),
            ("ReferenceWithCtor", Part("r1 ctor", null, true, 2001, 1))
        );

        static object Part(string name, double? number, bool? isTrue, int year, int month) =>
            new
            {
                Junk1 = new { Something = "else", More = new[] { new { Deep = 1 } } },
                Name = name,
                Number = number,
                MyBool = isTrue,
                Junk2 = Array.Empty<int>(),
                NestedCollection = new[] { Nested(year, month + 1, 1), Nested(year, month + 1, 2) },
                NestedReference = Nested(year, month, 1),
                Junk3 = 50,
            };

        static object Nested(int year, int month, int day) =>
            new
            {
                Junk = new[] { "a" },
                DoB = new DateTime(year, month, day),
                Junk4 = new { Foo = 5 },
            };
    }

    protected override Task SeedTrickyBuffering(DbContext context) =>
        InsertAsync(
            context,
            "Entities",
            ("Id", 1),
            (
                "Reference",
                new
                {
                    Name = "r1",
                    Number = 7,
                    Junk1 = new { Something = "else" },
                    Junk2 = new[] { new { Foo = "bar" } },
                    NestedReference = new { DoB = new DateTime(2000, 1, 1) },
                    NestedCollection = new object[]
                    {
                        new { DoB = new DateTime(2000, 2, 1), Junk3 = new { Something = "else" } },
                        new { DoB = new DateTime(2000, 2, 2) },
                    },
                }
            )
        );

    protected override Task SeedShadowProperties(DbContext context) =>
        InsertAsync(
            context,
            "Entities",
            ("Id", 1),
            ("Name", "e1"),
            ("Collection", """[{"Name":"e1_c1","ShadowDouble":5.5},{"ShadowDouble":20.5,"Name":"e1_c2"}]"""),
            (
                "CollectionWithCtor",
                """[{"Name":"e1_c1 ctor","ShadowNullableByte":6},{"ShadowNullableByte":null,"Name":"e1_c2 ctor"}]"""
            ),
            ("Reference", new { Name = "e1_r", ShadowString = "Foo" }),
            ("ReferenceWithCtor", new { ShadowInt = 143, Name = "e1_r ctor" })
        );

    protected override async Task SeedNotICollection(DbContext context)
    {
        await InsertAsync(context, "Entities", ("Id", 1), ("Json", Items(11, 12, 13)));
        await InsertAsync(context, "Entities", ("Id", 2), ("Json", Items(21, 22)));

        static object Items(params int[] bars) =>
            new { Collection = bars.Select(static bar => new { Bar = bar, Foo = $"c{bar}" }) };
    }

    protected override async Task SeedBadJsonProperties(ContextBadJsonProperties context)
    {
        foreach ((int id, string scenario, string json) in BadProperties)
        {
            await InsertAsync(
                context,
                "Entities",
                ("Id", id),
                ("Scenario", scenario),
                ("OptionalReference", At("or")),
                ("RequiredReference", At("rr")),
                ("Collection", $"[{At("c 1")}, {At("c 2")}]")
            );

            string At(string place) => json.Replace("$", place, StringComparison.Ordinal);
        }
    }

    // Strings and integers are written unchanged, everything else as JSON.
    private static Task<int> InsertAsync(DbContext context, string table, params (string Column, object Value)[] row) =>
        context.Database.ExecuteSqlRawAsync(
            $"INSERT INTO \"{table}\" ({string.Join(", ", row.Select(static cell => $"\"{cell.Column}\""))}) "
                + $"VALUES ({string.Join(", ", row.Select(static (_, index) => $"{{{index}}}"))})",
            row.Select(static cell => cell.Value is string or int ? cell.Value : JsonSerializer.Serialize(cell.Value)),
            TestContext.Current.CancellationToken
        );
}
