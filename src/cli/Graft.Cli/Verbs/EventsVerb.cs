using System.Globalization;
using System.Text.Json;

namespace Graft.Cli;

/// <summary><c>graft events</c>: streams leadership changes, membership changes and alerts.</summary>
internal static class EventsVerb
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    internal static GraftVerb Build(VerbBuilder verbs) =>
        verbs.Calling(
            new GraftVerb("events", "Stream elections, membership changes and alerts", VerbGroup.Administration)
            {
                Examples = ["graft events", "graft events --json | jq .event"],
                Remarks =
                [
                    "Events come from the node given by -c. If that node stops, graft events switches",
                    "to another node. The command runs until you press Ctrl+C, or until --timeout",
                    "expires if you set that flag.",
                ],
            },
            async (run, connection, cancellation) =>
            {
                using var end = new FollowCancellation(run, cancellation);
                IReadOnlyList<Network.NodeAddress> nodes = await Backup.NodesAsync(run, connection, end.Token);
                while (true)
                {
                    try
                    {
                        using var http = new NodeHttp(run, nodes);
                        using HttpResponseMessage response = await http.SendAsync(
                            HttpMethod.Get,
                            "api/v1/events",
                            null,
                            end.Token
                        );
                        end.HasResponse = true;
                        await FollowAsync(run, await response.Content.ReadAsStreamAsync(end.Token), end.Token);
                        run.Inform($"{http.Node} closed the event stream; reconnecting");
                    }
                    catch (Exception exception)
                        when (exception is IOException or HttpRequestException && !Terminal.IsClosedOutput(exception))
                    {
                        run.Inform("connection lost; reconnecting");
                    }
                    catch (Exception exception)
                        when (exception
                                is OperationCanceledException
                                    or FailureException { Failure.Code: FailureCode.Interrupted }
                        )
                    {
                        return end.Code();
                    }

                    await Task.Delay(Pause, run.Terminal.Time, end.Token)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        );

    /// <summary>
    /// Formats an event as one line. Returns an empty string for events that users don't need to see.
    /// </summary>
    internal static string Line(DateTimeOffset now, string name, JsonElement data)
    {
        string text = name switch
        {
            "hello" => $"connected to {data.GetProperty("address").GetString()}",
            "raft" when data.GetProperty("leader").GetString() is { } leader =>
                $"{leader} leads in term {data.GetProperty("term")}; membership last changed at index "
                    + $"{data.GetProperty("members_index")}",
            "raft" => $"no leader in term {data.GetProperty("term")}",
            "alert" => $"ALERT {data.GetProperty("kind").GetString()}: {data.GetProperty("message").GetString()}",
            "resync" => "events may have been missed",
            _ => "",
        };
        return text.Length == 0
            ? ""
            : string.Create(CultureInfo.InvariantCulture, $"{now.UtcDateTime:HH:mm:ss}  {TextTable.Clean(text)}\n");
    }

    private static async Task FollowAsync(Invocation run, Stream stream, CancellationToken cancellation)
    {
        using var lines = new StreamReader(stream);
        string name = "";
        while (await lines.ReadLineAsync(cancellation) is { } line)
        {
            if (line.StartsWith("event: ", StringComparison.Ordinal))
            {
                name = line["event: ".Length..];
            }
            else if (line.StartsWith("data: ", StringComparison.Ordinal))
            {
                using JsonDocument data = JsonDocument.Parse(line["data: ".Length..]);
                await run.Terminal.PrintDataAsync(
                    !run.IsJson
                        ? Line(run.Terminal.Time.GetUtcNow(), name, data.RootElement)
                        : JsonText.OfKind("Event", json =>
                        {
                            json.WriteString("event", name);
                            json.WriteString("time", run.Terminal.Time.GetUtcNow().UtcDateTime);
                            json.WritePropertyName("data");
                            data.RootElement.WriteTo(json);
                        })
                );
            }
        }
    }
}
