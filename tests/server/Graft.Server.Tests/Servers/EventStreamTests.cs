using Graft.Testing;

namespace Graft.Server.Tests;

public sealed class EventStreamTests
{
    private static CancellationToken Over => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_subscriber_gets_the_status_and_its_updates()
    {
        await using TestServer server = await TestServer.StartAsync();
        using HttpClient client = Client(server);
        using StreamReader events = await OpenAsync(client, server, null);

        (string name, string id, string data) = await ReadAsync(events);
        Assert.Equal("hello", name);
        Assert.Contains(server.Server.Node.Id.ToString(), data, StringComparison.Ordinal);
        Assert.EndsWith("-0", id, StringComparison.Ordinal);
        Assert.Equal("raft", (await ReadAsync(events)).Name);
        Assert.Equal("status", (await ReadAsync(events)).Name);

        await server.Client.PostAsync("/db/execute", """["INSERT a"]""");
        string applied = $"\"applied\":{server.Server.Node.Group().Applied.Value}";
        do
        {
            (name, _, data) = await ReadAsync(events);
            Assert.Equal("status", name);
        } while (!data.Contains(applied, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_alarm_is_logged_and_replayed_to_a_subscriber_that_missed_it()
    {
        Action<GroupAlarm>? raise = null;
        using var log = new KeptLog();
        await using TestServer server = await TestServer.StartAsync(options =>
        {
            options.LoggerFactory = log;
            options.ConfigureNode += node => node.OnAlarm = alarm => raise?.Invoke(alarm);
        });
        using HttpClient client = Client(server);
        string first;
        using (StreamReader events = await OpenAsync(client, server, null))
        {
            first = (await ReadAsync(events)).Id;
        }

        // Simulate a state machine that cannot apply an entry.
        server.Machine.Poison = "POISON";
        var raised = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        raise = _ => raised.TrySetResult();
        await server.Client.PostAsync("/db/execute?timeout=1s", """["POISON"]""");
        await raised.Task;

        using StreamReader again = await OpenAsync(client, server, first);
        Assert.Equal("hello", (await ReadAsync(again)).Name);
        (string name, string id, string data) = await ReadAsync(again);
        Assert.Equal("alert", name);
        Assert.EndsWith("-1", id, StringComparison.Ordinal);
        Assert.Contains(nameof(GroupAlarmKind.ApplyHalted), data, StringComparison.Ordinal);

        // Log lines are written outside the node's turns, so the event may arrive before the line.
        await Poll.UntilAsync(() => log.Lines.Any(static line => line.Id == 1101));

        Assert.Contains(
            "has stopped applying the log",
            Assert.Single(log.Lines, static line => line.Id == 1101).Text,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_event_id_from_another_run_triggers_a_resync()
    {
        await using TestServer server = await TestServer.StartAsync();
        using HttpClient client = Client(server);
        using StreamReader events = await OpenAsync(client, server, "abc-7");

        Assert.Equal("hello", (await ReadAsync(events)).Name);
        Assert.Equal("resync", (await ReadAsync(events)).Name);
    }

    [Fact]
    public async Task Metrics_and_log_entries_are_streamed_on_request()
    {
        await using TestServer server = await TestServer.StartAsync();
        using HttpClient client = Client(server);
        using StreamReader events = await OpenAsync(client, server, null, "?metrics&log");
        Assert.Contains("\"disk_free\":", (await FindAsync(events, "metric")).Data, StringComparison.Ordinal);

        for (int i = 0; i < 3; i++)
        {
            await server.Client.PostAsync("/db/execute", """["INSERT a"]""");
        }

        ulong last = server.Server.Node.Group().Applied.Value;
        for (ulong index = last - 2; index <= last; index++)
        {
            Assert.StartsWith($"{{\"index\":{index},", (await FindAsync(events, "log")).Data, StringComparison.Ordinal);
        }

        await FindAsync(events, "metric");
    }

    [Fact]
    public async Task A_reconnecting_subscriber_gets_the_entries_it_missed()
    {
        await using TestServer server = await TestServer.StartAsync();
        using HttpClient client = Client(server);
        string last;
        using (StreamReader events = await OpenAsync(client, server, null, "?log"))
        {
            await server.Client.PostAsync("/db/execute", """["INSERT a"]""");
            last = (await FindAsync(events, "log")).Id;
        }

        ulong seen = server.Server.Node.Group().Applied.Value;
        await server.Client.PostAsync("/db/execute", """["INSERT b"]""");
        using StreamReader again = await OpenAsync(client, server, last, "?log");

        (_, string id, string data) = await FindAsync(again, "log");
        Assert.StartsWith($"{{\"index\":{seen + 1},", data, StringComparison.Ordinal);
        Assert.EndsWith($"-{seen + 1}-0", id, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_briefly_silent_member_does_not_change_the_status()
    {
        await using TestServer server = await TestServer.StartAsync();
        GroupStatus status = await server.Server.Node.Group().StatusAsync();
        GroupStatus Late(double seconds) =>
            EventStream.WithoutJitter(
                status with
                {
                    ElectionTimeout = TimeSpan.FromSeconds(1),
                    Raft = status.Raft! with
                    {
                        Members =
                        [
                            status.Raft.Members[0] with
                            {
                                IsSilent = true,
                                SilentFor = TimeSpan.FromSeconds(seconds),
                            },
                        ],
                    },
                }
            );

        Assert.Equal(status.Explain(), Late(0.2).Explain());
        Assert.Contains("has not responded for 2000 ms", Late(2.1).Explain(), StringComparison.Ordinal);
        Assert.Equal(Late(2.1).Explain(), Late(2.9).Explain());
    }

    [Fact]
    public async Task A_stop_doesnt_wait_for_listeners()
    {
        TestServer server = await TestServer.StartAsync(static options =>
            options.DrainTimeout = TimeSpan.FromMinutes(10)
        );
        using HttpClient client = Client(server);
        using StreamReader events = await OpenAsync(client, server, null);
        await ReadAsync(events);

        await server.DisposeAsync();

        await events.ReadToEndAsync(Over);
    }

    private static HttpClient Client(TestServer server) =>
        new() { BaseAddress = new Uri($"http://{server.Server.Address}") };

    private static async Task<StreamReader> OpenAsync(
        HttpClient client,
        TestServer server,
        string? last,
        string query = ""
    )
    {
        using var request = new HttpRequestMessage(
            HttpMethod.Get,
            new Uri($"http://{server.Server.Address}/api/v1/events{query}")
        );
        if (last is not null)
        {
            request.Headers.TryAddWithoutValidation("Last-Event-ID", last);
        }

        HttpResponseMessage response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Over);
        Assert.Equal("text/event-stream", response.Content.Headers.ContentType?.MediaType);
        return new StreamReader(await response.Content.ReadAsStreamAsync(Over));
    }

    private static async Task<(string Name, string Id, string Data)> FindAsync(StreamReader events, string name)
    {
        while (true)
        {
            (string Name, string Id, string Data) next = await ReadAsync(events);
            if (next.Name == name)
            {
                return next;
            }
        }
    }

    private static async Task<(string Name, string Id, string Data)> ReadAsync(StreamReader events)
    {
        string id = (await events.ReadLineAsync(Over))!["id: ".Length..];
        string name = (await events.ReadLineAsync(Over))!["event: ".Length..];
        string data = (await events.ReadLineAsync(Over))!["data: ".Length..];
        Assert.Equal("", await events.ReadLineAsync(Over));
        return (name, id, data);
    }
}
