using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The description of the HTTP API, from which docs/reference/http-routes.md is also generated.</summary>
internal static partial class OpenApiDocument
{
    /// <summary>Parses the text of <c>openapi.json</c>, and adds the parts that the code defines.</summary>
    internal static JsonNode Parse(string text, IReadOnlyList<Route> routes)
    {
        JsonNode document = JsonNode.Parse(text)!;
        SettingsApi.AddSchemas(document);
        foreach (QueryOption option in OptionTable.Common)
        {
            document["components"]!["parameters"]![option.Name] = Describe(option);
        }

        foreach ((string path, JsonNode? operations) in document["paths"]!.AsObject())
        {
            Route route = routes.First(each => each.Matches(path));
            foreach ((string method, JsonNode? operation) in operations!.AsObject())
            {
                JsonArray parameters = (operation!["parameters"] ??= new JsonArray()).AsArray();
                foreach (QueryOption option in route.OptionsOf(method.ToUpperInvariant()).Options)
                {
                    JsonNode parameter = OptionTable.Common.Contains(option)
                        ? new JsonObject { ["$ref"] = $"#/components/parameters/{option.Name}" }
                        : Describe(option);
                    parameters.Add(parameter);
                }
            }
        }

        return document;
    }

    /// <summary>Responds with the document, without its links to the manual, which a node doesn't serve.</summary>
    internal static async Task ServeAsync(HttpContext context, IReadOnlyList<Route> routes)
    {
        using var resource = new StreamReader(
            typeof(OpenApiDocument).Assembly.GetManifestResourceStream("openapi.json")!
        );
        JsonNode document = Parse(await resource.ReadToEndAsync(context.RequestAborted), routes);
        var output = new ArrayBufferWriter<byte>();
        var format = new JsonWriterOptions { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
        await using (var json = new Utf8JsonWriter(output, format))
        {
            document.WriteTo(json);
        }

        string text = Link().Replace(Encoding.UTF8.GetString(output.WrittenSpan), "${text}");
        await HttpText.WriteAsync(context, text, "application/json; charset=utf-8");
    }

    private static JsonObject Describe(QueryOption option)
    {
        string aliases = string.Join(" or ", option.Aliases.Select(static alias => $"`{alias}`"));
        var parameter = new JsonObject
        {
            ["name"] = option.Name,
            ["in"] = "query",
            ["description"] =
                option.Description
                + (aliases.Length == 0 ? "" : $" Also spelled {aliases}.")
                + (option.Rule is null ? "" : $" This option {option.Rule.Text}."),
            ["required"] = option.IsRequired,
            ["schema"] = SchemaOf(option),
        };
        if (option.Example is not null)
        {
            parameter["example"] = option.Example;
        }

        return parameter;
    }

    private static JsonObject SchemaOf(QueryOption option) =>
        option.Kind switch
        {
            OptionKind.Flag => new() { ["type"] = "boolean" },
            OptionKind.Count => new() { ["type"] = "integer", ["minimum"] = 0 },
            OptionKind.Position => new() { ["type"] = "string", ["pattern"] = "^([0-9]+|now)$" },
            OptionKind.Choice => new()
            {
                ["type"] = "string",
                ["enum"] = new JsonArray([.. option.Choices.Select(static choice => (JsonNode)choice)]),
            },

            // The database selectors may be repeated only with the same value.
            OptionKind.List when !OptionTable.Common.Contains(option) => new()
            {
                ["type"] = "array",
                ["items"] = new JsonObject { ["type"] = "string" },
            },
            _ => new() { ["type"] = "string" },
        };

    [GeneratedRegex("""\[(?<text>[^\[\]"]+)\]\([^)"]+\)""", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Link();
}
