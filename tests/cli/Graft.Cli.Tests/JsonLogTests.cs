using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;

namespace Graft.Cli.Tests;

public sealed class JsonLogTests
{
    [Fact]
    public void An_event_is_one_line_with_its_fields_whatever_text_it_contains()
    {
        const string Text = "a\"}\n{\"b\u001b[31m\u2028";
        List<string> lines = [];
        using var json = new JsonLog(lines.Add);
        using var loggers = new LineLoggerFactory(TextWriter.Null, TimeProvider.System, LogLevel.Warning, json);
        KeyValuePair<string, object?>[] state = [new("User", Text)];

        loggers.CreateLogger("Graft").Log(LogLevel.Warning, 1501, state, null, static (_, _) => Text);

        JsonNode record = JsonNode.Parse(Assert.Single(lines))!;
        Assert.DoesNotContain(lines[0].TrimEnd(), char.IsControl);
        Assert.Equal(
            (1501, Text, Text),
            ((int)record["EventId"]!, (string)record["Message"]!, (string)record["State"]!["User"]!)
        );
        Assert.EndsWith("+00:00", (string?)record["Timestamp"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_banner_and_a_fatal_error_are_records_too()
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("graft-log-");
        var graft = new TestTerminal();

        await graft.ExpectAsync(
            2,
            "start",
            "127.0.0.1:0",
            "--bootstrap",
            "--data",
            data.FullName,
            "--sqlite",
            "none.so",
            "--log-format",
            "json"
        );
        data.Delete(recursive: true);

        Assert.Empty(graft.Out);
        Assert.Equal(
            ["Information", "Critical"],
            graft
                .Error.TrimEnd()
                .Split('\n')
                .Select(static line => (string?)JsonNode.Parse(line)!["LogLevel"])
                .Distinct()
        );
    }
}
