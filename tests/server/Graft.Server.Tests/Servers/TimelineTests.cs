using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>Tests that a node's event history survives a restart.</summary>
public sealed class TimelineTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-timeline-").FullName;
    private readonly StillClock _clock = new();

    private string File => Path.Combine(_directory, "timeline.jsonl");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void A_restart_appends_to_the_existing_timeline()
    {
        Timeline first = Open();
        first.Add("leader", "n1 leads in term 2", 2, "n1");
        first.Beat();

        TimelineEvent[] events = Open().Read(long.MaxValue, 100);

        Assert.Equal([1, 2, 3], events.Select(static each => each.Id));
        Assert.Equal(["started", "leader", "started"], events.Select(static each => each.Kind));
        Assert.Equal((2UL, "n1"), (events[1].Term, events[1].Leader));
        Assert.Null(events[0].Previous);
        Assert.Equal(_clock.GetUtcNow(), events[2].Previous);
    }

    [Fact]
    public void A_closed_timeline_leaves_the_directory_alone()
    {
        Timeline timeline = Open();
        timeline.Close();
        System.IO.File.Delete(File);

        timeline.Add("link", "n1 lost the connection to n2");

        Assert.Empty(Directory.GetFileSystemEntries(_directory));
    }

    [Fact]
    public void Leader_loss_is_dated_from_the_last_contact()
    {
        Open().Add("lost", "n1 has lost the leader", 2, after: TimeSpan.FromMilliseconds(700));

        TimelineEvent lost = Open().Read(long.MaxValue, 100).Single(static each => each.Kind == "lost");

        Assert.Equal(TimeSpan.FromMilliseconds(700), lost.Time - lost.Previous);
    }

    [Fact]
    public void A_torn_line_hides_no_other()
    {
        Open().Add("lost", "n1 has lost the leader");
        string text = System.IO.File.ReadAllText(File);
        System.IO.File.WriteAllText(File, text[..^20] + "\n" + text);

        Assert.Equal(["started", "started", "lost", "started"], Kinds(Open()));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void The_file_stays_small()
    {
        Timeline timeline = Open();
        for (int i = 0; i < 9000; i++)
        {
            timeline.Add("lost", "x");
        }

        Assert.InRange(System.IO.File.ReadAllLines(File).Length, 4000, 8000);
        TimelineEvent[] last = timeline.Read(before: 9000, count: 10);
        Assert.Equal(8999, last[^1].Id);
        Assert.Equal(10, last.Length);
    }

    [Fact]
    public async Task The_timeline_records_the_leader()
    {
        await using TestServer server = await TestServer.StartAsync();

        string answer = await server.Client.GetAsync("/api/v1/timeline");

        JsonArray events = JsonNode.Parse(answer[4..])!["events"]!.AsArray();
        JsonNode leads = events.Last(static each => (string?)each!["kind"] == "leader")!;
        Assert.Equal(server.Server.Node.Id.ToString(), (string?)leads["leader"]);
        Assert.EndsWith($" leads in term {leads["term"]}.", (string?)leads["text"], StringComparison.Ordinal);
        Assert.StartsWith("400 ", await server.Client.GetAsync("/api/v1/timeline?count=0"), StringComparison.Ordinal);
    }

    private static string[] Kinds(Timeline timeline) =>
        [.. timeline.Read(long.MaxValue, 100).Select(static each => each.Kind)];

    private Timeline Open()
    {
        var timeline = new Timeline(_clock);
        timeline.Open(_directory);
        return timeline;
    }
}
