using System.Text;
using System.Text.Json.Nodes;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>Checks that the reference of HTTP routes matches the OpenAPI document.</summary>
/// <remarks>
/// Regenerate the page with <c>GRAFT_REWRITE=1 ./test --filter-class '*RoutesPageTests'</c>, then review the diff.
/// Each tag becomes a section. Descriptions are Markdown, and their links are relative to the page.
/// </remarks>
public sealed class RoutesPageTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private const int Columns = 120;

    private readonly string[] _headerStarts = ["SetHeader(\"X-Graft-", "Header = \"X-Graft-"];

    private readonly JsonNode _document = OpenApiDocument.Parse(
        File.ReadAllText(Path.Combine(SourceTree.Root, "src", "server", "Graft.Server", "Api", "openapi.json")),
        cluster.First.Server.Routes
    );

    /// <summary>The first route under which each shared option appeared.</summary>
    private readonly Dictionary<string, string> _explained = [];

    private IEnumerable<Operation> Operations =>
        from path in _document["paths"]!.AsObject()
        from method in path.Value!.AsObject()
        select new Operation($"{method.Key.ToUpperInvariant()} {path.Key}", method.Value!);

    [Fact]
    public void The_route_reference_is_up_to_date()
    {
        string[] blocks =
        [
            "# HTTP routes",
            "This page lists the routes of a Graft server, with their options and permissions. The "
                + "[HTTP API guide](../server/http-api.md) explains requests, values and retries. The page is "
                + "generated from [an OpenAPI document](../../src/server/Graft.Server/Api/openapi.json), which also "
                + "has the response fields. Every node returns that document, with the options, from "
                + "`GET /api/v1/openapi.json`.",
            "The permissions on this page apply only when authentication is enabled. \"Any user\" means any "
                + "authenticated user.",
            .. _document["tags"]!.AsArray().SelectMany(tag => Section(tag!)),
        ];
        string page = string.Join('\n', string.Join("\n\n", blocks).Split('\n').Select(Wrap)) + "\n";
        string path = Path.Combine(SourceTree.Root, "docs", "reference", "http-routes.md");
        if (Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1" && File.ReadAllText(path) != page)
        {
            // Fail, so that a rewrite cannot be mistaken for a passing run.
            File.WriteAllText(path, page);
            Assert.Fail("The page was rewritten.");
        }

        Assert.Equal(page, File.ReadAllText(path), ignoreLineEndingDifferences: true);
    }

    [Fact]
    public void Every_operation_has_the_tag_of_a_section()
    {
        string?[] sections = [.. _document["tags"]!.AsArray().Select(static tag => (string?)tag!["name"])];

        Assert.Empty(from each in Operations where !sections.Contains(each.Tag) select each.Name);
    }

    [Fact]
    public void Every_header_that_a_route_sets_by_name_is_documented()
    {
        string document = _document.ToJsonString();
        string[] headers =
        [
            .. from file in Directory.GetFiles(
                Path.Combine(SourceTree.Root, "src", "server", "Graft.Server", "Api"),
                "*.cs"
            )
            from call in File.ReadAllText(file).Split(_headerStarts, StringSplitOptions.None).Skip(1)
            select $"X-Graft-{call.Split('"')[0]}",
        ];

        Assert.NotEmpty(headers);
        Assert.All(headers, header => Assert.Contains(header, document, StringComparison.Ordinal));
    }

    private static string Permission(string? name) =>
        name switch
        {
            "none" => "none",
            "any" => "any user",
            "read for all tables" => "`read` for all tables",
            "read and write" => "`read` and `write` for all tables",
            "admin or backup" => "`admin` or `backup`",
            _ => $"`{name}`",
        };

    private static IEnumerable<string> Table(string heading, IEnumerable<(string Name, string? Text)> rows)
    {
        string[] lines = [.. rows.Select(static row => $"| {row.Name} | {row.Text?.TrimEnd('.')} |")];
        return lines.Length == 0 ? [] : [string.Join('\n', [$"| {heading} | Description |", "|---|---|", .. lines])];
    }

    private static (string Name, string? Text) RowOf(JsonNode option) =>
        (
            option["example"] is { } example ? $"`{option["name"]}={example}`" : $"`{option["name"]}`",
            (string?)option["description"]
        );

    // Breaks a paragraph or a list item at spaces, except inside a link or a code span.
    private static string Wrap(string line)
    {
        if (line.StartsWith('|') || line.StartsWith('#'))
        {
            return line;
        }

        string indent = line.StartsWith("- ", StringComparison.Ordinal) ? "  " : "";
        var wrapped = new StringBuilder();
        (int start, string unit) = (0, "");
        foreach (string word in line.Split(' '))
        {
            unit += word;
            if (unit.AsSpan().Count('`') % 2 == 1 || unit.AsSpan().Count('[') > unit.AsSpan().Count(']'))
            {
                unit += " ";
                continue;
            }

            if (wrapped.Length > 0 && wrapped.Length - start + 1 + unit.Length > Columns)
            {
                start = wrapped.Append('\n').Length;
                wrapped.Append(indent);
            }
            else if (wrapped.Length > 0)
            {
                wrapped.Append(' ');
            }

            wrapped.Append(unit);
            unit = "";
        }

        // A code fence is an unfinished unit.
        return unit.Length == 0 ? wrapped.ToString() : line;
    }

    // Operations with the same summary, such as the versions of a libSQL route, share a heading.
    private IEnumerable<string> Section(JsonNode tag) =>
        [
            $"## {tag["name"]}",
            $"{tag["description"]}",
            .. (string?)tag["name"] == "Options"
                ? Table(
                    "Option",
                    OptionTable.Common.Select(each => RowOf(_document["components"]!["parameters"]![each.Name]!))
                )
                : [],
            .. Operations
                .Where(each => each.Tag == (string?)tag["name"])
                .GroupBy(static each => (string?)each.Json["summary"], StringComparer.Ordinal)
                .SelectMany(same => Describe(string.Join(", ", same.Select(static each => each.Name)), same.First())),
        ];

    private IEnumerable<string> Describe(string heading, Operation operation)
    {
        JsonNode json = operation.Json;
        JsonNode? body = Resolve(json["requestBody"]?["content"]?["application/json"]?["schema"]);
        return
        [
            $"### {heading}",
            $"{json["summary"]}. Permission: {Permission((string?)json["x-permission"])}.",
            .. Options(operation),
            .. json["description"] is { } description ? [$"{description}"] : Array.Empty<string>(),
            .. Table(
                "Request field",
                from field in body?["properties"]?.AsObject() ?? []
                select ($"`{field.Key}`", (string?)field.Value!["description"])
            ),
            // Status 200 and the statuses that all routes share are explained once, in their own section.
            .. Table(
                "Status",
                from response in json["responses"]!.AsObject()
                where response.Key is not ("200" or "default")
                select (response.Key, (string?)response.Value!["description"])
            ),
        ];
    }

    // Omits the options of every route, and lists those that were explained earlier by name only.
    private IEnumerable<string> Options(Operation operation)
    {
        List<(string Name, string? Text)> rows = [];
        List<(string Name, string Route)> again = [];
        foreach (JsonNode? parameter in operation.Json["parameters"]?.AsArray() ?? [])
        {
            if ((string?)parameter!["in"] != "query")
            {
                continue;
            }

            (string Name, string? Text) row = RowOf(parameter);
            int same = rows.FindIndex(each => each.Text == row.Text);
            if (!_explained.TryAdd($"{row}", operation.Name))
            {
                again.Add(($"`{parameter["name"]}`", _explained[$"{row}"]));
            }
            else if (same >= 0)
            {
                rows[same] = ($"{rows[same].Name}, {row.Name}", row.Text);
            }
            else
            {
                rows.Add(row);
            }
        }

        rows.AddRange(
            again
                .GroupBy(static each => each.Route, static each => each.Name, StringComparer.Ordinal)
                .Select(static names => (string.Join(", ", names), (string?)$"Same as for `{names.Key}`"))
        );
        return Table("Option", rows);
    }

    private JsonNode? Resolve(JsonNode? node) =>
        ((string?)node?["$ref"])?.Split('/') is [.., var kind, var name] ? _document["components"]![kind]![name] : node;

    private sealed record Operation(string Name, JsonNode Json)
    {
        internal string? Tag => (string?)Json["tags"]?[0];
    }
}
