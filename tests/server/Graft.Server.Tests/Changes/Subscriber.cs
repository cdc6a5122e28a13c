using System.Text.Json.Nodes;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>A client of <c>/api/v1/changes</c>.</summary>
internal sealed class Subscriber : IDisposable
{
    internal static readonly (string, string) Events = ("Accept", "text/event-stream");

    private readonly HttpClient _http = new();
    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private HttpResponseMessage? _response;
    private StreamReader? _lines;

    internal HttpResponseMessage Response => _response!;

    /// <summary>The ID of the last event that had one.</summary>
    internal string LastEventId { get; private set; } = "";

    internal static async Task<Subscriber> OpenAsync(
        SqliteServer server,
        string query,
        params (string Name, string Value)[] headers
    )
    {
        var subscriber = new Subscriber();
        using var request = new HttpRequestMessage(
            HttpMethod.Get,
            $"http://{server.Server.Address}/api/v1/changes?{query}"
        );
        Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
        CancellationToken bound = subscriber._bound.Token;
        subscriber._response = await subscriber._http.SendAsync(
            request,
            HttpCompletionOption.ResponseHeadersRead,
            bound
        );
        subscriber._lines = new StreamReader(await subscriber._response.Content.ReadAsStreamAsync(bound));
        return subscriber;
    }

    /// <summary>Returns the next item that isn't a heartbeat, or null at the end of the stream.</summary>
    internal async Task<JsonObject?> NextAsync()
    {
        while (await _lines!.ReadLineAsync(_bound.Token) is { } line)
        {
            LastEventId = line.StartsWith("id: ", StringComparison.Ordinal) ? line[4..] : LastEventId;
            string data = line.StartsWith("data: ", StringComparison.Ordinal) ? line[6..] : line;
            if (
                data.StartsWith('{')
                && JsonNode.Parse(data)!.AsObject() is var item
                && (string?)item["op"] != "heartbeat"
            )
            {
                return item;
            }
        }

        return null;
    }

    /// <summary>Returns the next items as text, without their positions and times.</summary>
    internal async Task<string[]> TakeAsync(int count)
    {
        string[] items = new string[count];
        for (int i = 0; i < count; i++)
        {
            JsonObject item = (await NextAsync())!;
            item.Remove("position");
            item.Remove("time");
            items[i] = item.ToJsonString();
        }

        return items;
    }

    public void Dispose()
    {
        _lines?.Dispose();
        _response?.Dispose();
        _http.Dispose();
        _bound.Dispose();
    }
}
