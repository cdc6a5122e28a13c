using System.Net;

namespace Graft.EndToEnd.Tests;

/// <summary>The Entity Framework Core example keeps selling seats while nodes are killed.</summary>
[Trait("Tier", "All")]
public sealed class SeatsExampleTests
{
    [Fact]
    public async Task Seats_are_sold_once_while_any_one_of_three_nodes_is_down()
    {
        await using var nodes = new GraftNodes();
        await nodes.StartAsync(3);
        string cluster = $"Host={string.Join(',', nodes.Addresses)}";
        await using var shop = ExampleProcess.Start(
            "Seats",
            ["--urls", "http://127.0.0.1:0", "--ConnectionStrings:Theatre", cluster]
        );
        using var guest = new HttpClient
        {
            BaseAddress = new Uri(await shop.ReadAsync("Now listening on: ", nodes.Bound)),
        };

        Assert.Equal(HttpStatusCode.OK, await TakeAsync(1));

        // Kill the leader first, to force an election.
        int down = await nodes.FindLeaderAsync();
        for (int seat = 2; seat <= 3; seat++)
        {
            await nodes[down].KillAsync();
            Assert.Equal(HttpStatusCode.OK, await TakeAsync(seat));
            Assert.Equal(HttpStatusCode.Conflict, await TakeAsync(seat - 1));
            Assert.Equal("Healthy", await guest.GetStringAsync(new Uri("/health", UriKind.Relative), nodes.Bound));
            await nodes.RestartAsync(down);
            down = (down + 1) % 3;
        }

        string free = await guest.GetStringAsync(new Uri("/", UriKind.Relative), nodes.Bound);
        Assert.StartsWith("[4,5,", free, StringComparison.Ordinal);

        async Task<HttpStatusCode> TakeAsync(int seat)
        {
            using HttpResponseMessage answer = await guest.PutAsync(
                new Uri($"/{seat}?guest=ann", UriKind.Relative),
                null,
                nodes.Bound
            );
            return answer.StatusCode;
        }
    }
}
