using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests that the OpenAPI document matches the server.</summary>
public sealed class OpenApiTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private const string Namespaces = "/v1/namespaces/";

    [Fact]
    [Trait("Tier", "All")]
    public async Task Each_endpoint_is_there_with_its_methods_and_its_permission()
    {
        JsonObject paths = (await ReadAsync())["paths"]!.AsObject();

        // One route serves all paths of libSQL's admin API. gRPC has its own schema, and embedded replicas only fail.
        IEnumerable<string> documented = (
            from path in paths
            from operation in path.Value!.AsObject()
            let route = path.Key.StartsWith(Namespaces, StringComparison.Ordinal) ? Namespaces : path.Key
            select $"{operation.Key.ToUpperInvariant()} {route} {operation.Value!["x-permission"]}"
        ).Distinct(StringComparer.Ordinal);
        IEnumerable<string> served =
            from route in cluster.First.Server.Routes
            where !route.Path.Contains(".v1.", StringComparison.Ordinal)
            where !EmbeddedReplicas.Routes.Any(refused => refused.Path == route.Path)
            from method in route.Methods.Split(", ")
            let needs = route.Authenticates ? RequiredPermission.Login : route.NeedsOf(method)
            select $"{method} {route.Path} {PermissionFor(needs)}";
        Assert.Equal(served.Order(StringComparer.Ordinal), documented.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Responses_match_their_documented_schemas()
    {
        JsonNode document = await ReadAsync();
        await AskAsync(HttpMethod.Post, "/db/execute", """["CREATE TABLE t(a)"]""");
        List<string> wrong = [];
        foreach ((string path, JsonNode? operations) in document["paths"]!.AsObject())
        {
            JsonNode? schema = operations!["get"]?["responses"]?["200"]?["content"]?["application/json"]?["schema"];
            if (schema is not null && path != "/api/v1/outcome")
            {
                string all = path switch
                {
                    "/api/v1/cluster" => $"{path}?scope=all",
                    "/db/query" => $"{path}?q=SELECT+1&timings&raft_index",
                    "/db/sql" => $"{path}?q=SELECT+1&timings",
                    _ => path,
                };
                Compare(document, schema, await AskAsync(HttpMethod.Get, all), all, wrong);
            }
        }

        JsonNode token = await AskAsync(HttpMethod.Post, "/api/v1/tokens", """{"user":"root"}""");
        Compare(
            document,
            document["paths"]!["/api/v1/tokens"]!["post"]!["responses"]!["200"]!["content"]!["application/json"]![
                "schema"
            ]!,
            token,
            "a new token",
            wrong
        );
        Assert.Empty(wrong);
    }

    [Fact]
    public async Task Each_cluster_setting_is_in_the_request_and_the_response()
    {
        JsonNode operation = (await ReadAsync())["paths"]!["/api/v1/settings"]!["post"]!;

        JsonNode[] bodies = [operation["requestBody"]!, operation["responses"]!["200"]!];
        foreach (JsonNode body in bodies)
        {
            JsonNode properties = body["content"]!["application/json"]!["schema"]!["properties"]!;
            Assert.All(ReplicatedSettings.All, each => Assert.NotNull(properties[each.HttpName]?["type"]));
            Assert.All(ClusterSetting.All, each =>
                Assert.Equal("string", (string?)properties[each.Key.Replace('-', '_')]?["type"])
            );
        }
    }

    [Fact]
    public async Task The_operations_that_honor_an_idempotency_key_declare_it()
    {
        JsonNode paths = (await ReadAsync())["paths"]!;

        Assert.Empty(
            from route in cluster.First.Server.Routes
            from method in (string[])["post", "delete"]
            let operation = paths[route.Path]?[method]?.ToJsonString()
            let ignoresKey = route.Keys == KeyHandling.Harmless || route.PostReads
            where operation?.Contains("parameters/IdempotencyKey", StringComparison.Ordinal) == ignoresKey
            select $"{method} {route.Path}"
        );
    }

    [Fact]
    public async Task The_served_document_has_the_text_of_links_to_the_manual_but_not_their_targets()
    {
        JsonNode document = await ReadAsync();

        string? description = (string?)document["paths"]!["/metrics"]!["get"]!["description"];
        Assert.Equal("The metrics reference describes each series.", description);
        Assert.DoesNotContain("](", document.ToJsonString(), StringComparison.Ordinal);
    }

    private static string PermissionFor(RequiredPermission needs) =>
        needs switch
        {
            RequiredPermission.Nothing => "none",
            RequiredPermission.Login => "any",
            RequiredPermission.Reading => "read",
            RequiredPermission.ReadingAll => "read for all tables",
            RequiredPermission.Writing => "write",
            RequiredPermission.Everything => "read and write",
            RequiredPermission.Backup => "admin or backup",
            RequiredPermission.Administrator => "admin",
            _ => needs.ToString(),
        };

    private async Task<JsonNode> ReadAsync()
    {
        await cluster.SetAsync("root", "admin");
        return await AskAsync(HttpMethod.Get, "/api/v1/openapi.json");
    }

    private async Task<JsonNode> AskAsync(HttpMethod method, string path, string? body = null)
    {
        string answer = await cluster.First.Client.AskAsync(method, path, body, headers: SecuredServer.Basic("root"));
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return JsonNode.Parse(answer[4..])!;
    }

    // Supports only the subset of JSON Schema that the document uses.
    private static void Compare(JsonNode document, JsonNode schema, JsonNode? value, string at, List<string> wrong)
    {
        if ((string?)schema["$ref"] is { } reference)
        {
            Compare(document, document["components"]!["schemas"]![reference.Split('/')[^1]]!, value, at, wrong);
            return;
        }

        string kind = value?.GetValueKind() switch
        {
            null => "null",
            System.Text.Json.JsonValueKind.Object => "object",
            System.Text.Json.JsonValueKind.Array => "array",
            System.Text.Json.JsonValueKind.String => "string",
            System.Text.Json.JsonValueKind.Number => "integer",
            _ => "boolean",
        };
        IEnumerable<string> allowed = schema["type"] is JsonArray several
            ? several.Select(static each => (string)each!)
            : [(string)schema["type"]!];
        if (!allowed.Contains(kind) && !(kind == "integer" && allowed.Contains("number")))
        {
            wrong.Add($"{at} is of type {kind}");
        }
        else if (value is JsonArray elements)
        {
            foreach (JsonNode? element in elements)
            {
                Compare(document, schema["items"]!, element, $"{at}[]", wrong);
            }
        }
        else if (value is JsonObject members && schema["properties"] is JsonObject properties)
        {
            wrong.AddRange(
                (schema["required"]?.AsArray() ?? [])
                    .Where(name => !members.ContainsKey((string)name!))
                    .Select(name => $"{at} lacks {name}")
            );
            foreach ((string name, JsonNode? member) in members)
            {
                if (properties[name] is { } property)
                {
                    Compare(document, property, member, $"{at}.{name}", wrong);
                }
                else
                {
                    wrong.Add($"{at} has {name}");
                }
            }
        }
    }
}
