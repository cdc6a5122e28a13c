using System.Reflection;
using System.Text;
using Graft.Network;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>
/// Checks that <c>access.txt</c> lists every endpoint of the server, and that <see cref="AccessTests"/> covers each
/// one.
/// </summary>
/// <remarks>
/// Regenerate the file with <c>GRAFT_REWRITE=1 ./test --filter-class '*AccessPageTests'</c>, then review the diff.
/// </remarks>
public sealed class AccessPageTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private const string Untested = "not tested: add a row to AccessTests";

    private static readonly string[] Letters =
    [
        "unauthenticated",
        "no permission",
        "`read`",
        "`write`",
        "both",
        "both on one table",
        "`admin`",
    ];

    private GraftServer Server => cluster.First.Server;

    [Fact]
    public void The_access_page_matches_the_served_endpoints()
    {
        string path = Path.Combine(SourceTree.Root, "tests", "server", "Graft.Server.Tests", "Servers", "access.txt");
        string page = Write();
        if (Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1")
        {
            File.WriteAllText(path, page);
        }

        Assert.DoesNotContain(Untested, page, StringComparison.Ordinal);
        Assert.Equal(File.ReadAllText(path), page);
    }

    private string Write()
    {
        var page = new StringBuilder(
            """
            # Permissions by endpoint

            `AccessPageTests` generates this list of endpoints from the server's code. `AccessTests` sends each request
            as each kind of user. A test fails if an endpoint is missing from the list. docs/internals/security.md
            explains the rules. *Both* means `read` and `write`.

            ## HTTP, Hrana and gRPC


            """
        );
        List<(string What, string? Let)> served = [];
        Dictionary<string, string> tried = Tried();
        foreach (Route route in Server.Routes.Concat(Server.Calls))
        {
            foreach (string method in route.Methods.Split(", "))
            {
                string request = $"{method} {route.Path}";
                served.Add(($"`{request}{(route.IsPrefix ? "…" : "")}`", tried.GetValueOrDefault(request)));
            }
        }

        WriteGroups(page, Letters, served);
        page.Append(
            """

            The list shows who may call each endpoint. `/db/…` also authorizes each statement. Other requests:

            | Request | Requires | Test |
            |---|---|---|
            | a WebSocket at any path | credentials in its first message | `HranaSocketTests` |
            | `GET /ui/…`, the console's files | nothing | `ConsolePageTests` |
            | `GET /` | authentication, but a browser is redirected to `/ui/` | `ConsolePageTests` |
            | `OPTIONS` | nothing; the response has no body | `GraftServerTests` |
            | any other path | authentication; the response is then 404 | `AccessTests` |

            ## The client protocol


            """
        );
        served.Clear();
        Dictionary<string, string> methods = Find(nameof(AccessTests.The_client_protocol_enforces_permissions));
        foreach (
            FieldInfo method in typeof(CallMethod).GetFields(
                BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic
            )
        )
        {
            served.Add(($"`{method.Name}`", methods.GetValueOrDefault($"{method.GetValue(null)}")));
        }

        Dictionary<string, string> forms = Find(nameof(AccessTests.Each_kind_of_write_requires_its_permission));
        foreach (WriteForm form in Enum.GetValues<WriteForm>())
        {
            served.Add(($"`Write.{form}`", forms.GetValueOrDefault($"{form}") is { } let ? $"{let}a" : null));
        }

        WriteGroups(page, Letters[1..], served);
        page.Append(
            """

            A connection of kind *peer* or *snapshot*, or any that claims to be a node, requires the cluster secret
            (`LoginTests`).

            """
        );
        return page.ToString();
    }

    // Groups the requests that are permitted to the same accounts.
    private static void WriteGroups(StringBuilder page, string[] logins, List<(string What, string? Let)> served)
    {
        foreach (IGrouping<string?, string> group in served.GroupBy(static each => each.Let, static each => each.What))
        {
            string[] who = [.. logins.Where((_, at) => group.Key is { } let && let[at] != '.')];
            string names =
                group.Key is null ? Untested
                : who.Length == Letters.Length ? "no authentication required"
                : who.Length == Letters.Length - 1 ? "any authenticated user"
                : string.Join(", ", who);
            page.Append($"- **{names}:** {string.Join(", ", group)}\n");
        }
    }

    // Keyed by the method and path of the route. If several cases share a route, an account counts as admitted if any
    // case admits it.
    private Dictionary<string, string> Tried()
    {
        var tried = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (object?[] row in Rows(nameof(AccessTests.Each_endpoint_requires_its_permission)))
        {
            string path = ((string)row[1]!).Split('?')[0];
            if (Server.Routes.Concat(Server.Calls).FirstOrDefault(route => route.Matches(path)) is { } route)
            {
                string key = $"{row[0]} {route.Path}";
                string let = (string)row[3]!;
                tried[key] = tried.TryGetValue(key, out string? other)
                    ? string.Concat(let.Zip(other, static (one, two) => one == '.' ? two : one))
                    : let;
            }
        }

        return tried;
    }

    private static Dictionary<string, string> Find(string theory) =>
        Rows(theory).ToDictionary(static row => $"{row[0]}", static row => (string)row[1]!, StringComparer.Ordinal);

    private static IEnumerable<object?[]> Rows(string theory) =>
        typeof(AccessTests)
            .GetMethod(theory)!
            .GetCustomAttributes<InlineDataAttribute>()
            .Select(static row => row.Data);
}
