using System.Text.RegularExpressions;
using Graft.Network.Tests.Sockets;
using Graft.Testing;

namespace Graft.Server.Tests;

public sealed class MetricsPageTests
{
    [Fact]
    public async Task Counters_are_there_from_the_start_and_begin_at_zero()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();

        string page = await server.Client.GetAsync("/metrics");

        Assert.Contains("# TYPE graft_write_overloads_total counter\n", page, StringComparison.Ordinal);
        Assert.Matches("\ngraft_write_overloads_total\\{[^}]*graft_group=\"g1\"[^}]*\\} 0\n", page);
        Assert.Matches("\ngraft_snapshots_installed_total\\{[^}]*\\} 0\n", page);
    }

    [Fact]
    public async Task Requests_are_counted_by_route_and_status_for_this_server_only()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await using SqliteServer other = await SqliteServer.StartAsync();

        await other.Client.GetAsync("/livez");
        await server.Client.PostAsync("/db/execute/private", "{");

        string page = "";
        await Poll.UntilAsync(async () =>
            (page = await server.Client.GetAsync("/metrics")).Contains(
                "http_route=\"/db/execute\"",
                StringComparison.Ordinal
            )
        );
        Assert.Matches("\nhttp_server_request_duration_seconds_count\\{[^}]*status_code=\"400\"[^}]*\\} 1\n", page);
        Assert.DoesNotMatch("/livez|/private", page);
    }

    [Fact]
    public async Task A_scrape_shows_the_health_and_the_free_disk_space()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();

        foreach (
            string series in (string[])
                [
                    @"graft_health_writable\{.*\} 1",
                    @"graft_health_condition\{.*""single-voter"",graft_question=""write""\} 1",
                    @"graft_health_node_condition\{.*""trouble"".*\} 0",
                    @"graft_disk_free_bytes\{.*\} \d+",
                ]
        )
        {
            await Poll.UntilAsync(
                () => server.Client.GetAsync("/metrics"),
                page => Regex.IsMatch(page, $"\n{series}\n", RegexOptions.None, HangLimit.Duration)
            );
        }

        await Poll.UntilAsync(
            () => server.Client.GetAsync("/readyz?write"),
            static text => text.EndsWith("[+]write ok", StringComparison.Ordinal)
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Two_scrapers_at_the_same_time_get_whole_answers()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        using var page = new MetricsPage(server.Server.Node.Id);
        string[] expected = NamesOf(page.Render());

        // Each scrape starts by clearing the gauges of the previous one.
        string[][] seen = await Task.WhenAll(
            Enumerable
                .Range(0, 200)
                .Select(_ => Task.Run(() => NamesOf(page.Render()), TestContext.Current.CancellationToken))
        );

        Assert.All(seen, names => Assert.Empty(expected.Except(names)));
    }

    [Fact]
    public async Task Certificate_expiry_has_a_metric()
    {
        using var certificates = new Certificates();
        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
            options.Tls = certificates.For("n1") with { RequiresClientCertificate = false }
        );
        using var page = new MetricsPage(server.Server.Node.Id);
        Assert.Matches("\ngraft_certificate_remaining_seconds\\{[^}]*\\} 3[0-9]{7}[.0-9]*\n", page.Render());
    }

    private static string[] NamesOf(string page) =>
        [.. page.Split('\n').Where(static line => line.StartsWith("# TYPE graft_", StringComparison.Ordinal))];
}
