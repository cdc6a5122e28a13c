using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Graft.Consensus;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Inserts rows over HTTP through random nodes with short timeouts, and determines the outcome of each write.
/// </summary>
/// <param name="id">The client's ID in the table <c>writes</c>.</param>
/// <param name="servers">All nodes.</param>
/// <param name="hasKeys">
/// Whether to retry writes with an <c>Idempotency-Key</c>. Otherwise the writer only queries the outcome.
/// </param>
/// <param name="random">A generator used only by this writer.</param>
/// <param name="longest">The maximum request timeout, in milliseconds.</param>
internal sealed class HttpWriter(int id, Uri[] servers, bool hasKeys, SeededRandom random, int longest) : IDisposable
{
    private const int TriesMax = 20;

    private readonly HttpClient _http = new() { Timeout = HangLimit.Duration };
    private readonly Dictionary<long, long> _done = [];
    private readonly HashSet<long> _never = [];
    private readonly List<string> _wrong = [];

    /// <summary>The number of writes that were acknowledged or later found to be applied.</summary>
    internal int Done => _done.Count;

    /// <summary>The highest latency of any write, regardless of its outcome.</summary>
    internal TimeSpan Slowest { get; private set; }

    /// <summary>The number of writes known not to be applied.</summary>
    internal int Never => _never.Count;

    /// <summary>The number of writes whose outcome was reported as unknown at least once.</summary>
    internal int Doubted { get; private set; }

    /// <summary>
    /// The number of writes whose outcome cannot be determined, because the node was killed before it returned a write
    /// ID.
    /// </summary>
    internal int Lost { get; private set; }

    public void Dispose() => _http.Dispose();

    internal async Task RunAsync(CancellationToken stop, CancellationToken cancellation)
    {
        string? session = hasKeys ? await OpenSessionAsync(cancellation) : null;
        for (long number = 1; !stop.IsCancellationRequested; number++)
        {
            long start = Stopwatch.GetTimestamp();
            string? write = await SendAsync(number, session, cancellation);
            if (write is not null)
            {
                await SettleAsync(number, write, cancellation);
            }

            TimeSpan took = Stopwatch.GetElapsedTime(start);
            Slowest = took > Slowest ? took : Slowest;
        }
    }

    /// <summary>Returns one line per violation.</summary>
    /// <param name="rows">The IDs of this writer's rows, by number.</param>
    internal IEnumerable<string> Compare(ILookup<long, long> rows)
    {
        IEnumerable<string> found =
        [
            .. _wrong,
            .. from row in rows where row.Count() > 1 select $"number {row.Key} is there {row.Count()} times",
            .. from each in _done where !rows.Contains(each.Key) select $"number {each.Key} was done, and is lost",
            .. from each in _done
            where each.Value != 0 && rows[each.Key].Any(row => row != each.Value)
            select $"number {each.Key} has another id than the {each.Value} that was answered",
            .. from number in _never
            where rows.Contains(number)
            select $"number {number} was never to happen, and is there",
        ];
        return found.Select(each => $"client {id}: {each}");
    }

    // Returns the ID for querying the outcome, or null if the outcome is known or cannot be determined.
    private async Task<string?> SendAsync(long number, string? session, CancellationToken cancellation)
    {
        string? doubt = null;
        int tries = session is null ? 1 : random.Next(1, TriesMax);
        for (int i = 0; i < tries; i++)
        {
            using var request = new HttpRequestMessage(
                HttpMethod.Post,
                new Uri(AnyServer(), $"/db/execute?timeout={random.Next(1, longest)}ms")
            );
            request.Content = new StringContent(
                $"[\"INSERT INTO writes(client, number) VALUES ({id}, {number})\"]",
                Encoding.UTF8,
                "application/json"
            );
            if (session is not null)
            {
                request.Headers.Add("Idempotency-Key", $"{session}/{number}");
            }

            (int status, string outcome, string write, string body) = await AskAsync(request, cancellation);
            switch (status, outcome)
            {
                case (200, _):
                    _done[number] = ReadRowId(number, body);
                    return null;
                case (_, "rejected"):
                    break;
                case (_, "unknown"):
                    // A killed process returns no write ID, but a client with a session can query by sequence number.
                    write = session is null ? write : $"session={session}&sequence={number}";
                    if (write.Length == 0 && status != 0)
                    {
                        _wrong.Add($"number {number} is unknown, and nobody says how to ask: {body}");
                    }

                    Doubted += doubt is null ? 1 : 0;
                    doubt = write;
                    break;
                default:
                    _wrong.Add($"number {number} was answered {status} '{outcome}': {body}");
                    return null;
            }
        }

        if (doubt is null)
        {
            _never.Add(number);
        }

        Lost += doubt is "" ? 1 : 0;
        return doubt is "" ? null : doubt;
    }

    private async Task SettleAsync(long number, string write, CancellationToken cancellation)
    {
        string? last = null;
        string? outcome = await Poll.UntilAsync(
            async () =>
            {
                using var request = new HttpRequestMessage(
                    HttpMethod.Get,
                    new Uri(AnyServer(), $"/api/v1/outcome?{write}")
                );
                (int status, _, _, last) = await AskAsync(request, cancellation);
                return status == 200 ? JsonElement.Parse(last).GetProperty("outcome").GetString() : null;
            },
            static found => found is "applied" or "rejected",
            () => $"number {number} can't be settled ({write}): {last}"
        );
        if (outcome == "applied")
        {
            _done[number] = 0;
        }
        else
        {
            _never.Add(number);
        }
    }

    private async Task<string> OpenSessionAsync(CancellationToken cancellation)
    {
        return (await Poll.UntilAsync(TryOpenAsync, static session => session is not null))!;

        async Task<string?> TryOpenAsync()
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(AnyServer(), "/api/v1/sessions"));
            (int status, _, _, string body) = await AskAsync(request, cancellation);
            if (status == 201)
            {
                return JsonElement.Parse(body).GetProperty("session").GetString()!;
            }

            return null;
        }
    }

    // Status 0 means no response. If the connection could not be opened, the node never received the request.
    private async Task<(int Status, string Outcome, string Write, string Body)> AskAsync(
        HttpRequestMessage request,
        CancellationToken cancellation
    )
    {
        try
        {
            using HttpResponseMessage answer = await _http.SendAsync(request, cancellation);
            return (
                (int)answer.StatusCode,
                Header("X-Graft-Outcome"),
                Header("X-Graft-Write"),
                await answer.Content.ReadAsStringAsync(cancellation)
            );

            string Header(string name) =>
                answer.Headers.TryGetValues(name, out IEnumerable<string>? values) ? values.Single() : "";
        }
        catch (HttpRequestException gone)
        {
            return (
                0,
                gone.HttpRequestError == HttpRequestError.ConnectionError ? "rejected" : "unknown",
                "",
                gone.Message
            );
        }
    }

    private long ReadRowId(long number, string body)
    {
        JsonElement result = JsonElement.Parse(body).GetProperty("results")[0];
        if (!result.TryGetProperty("last_insert_id", out JsonElement row))
        {
            _wrong.Add(string.Create(CultureInfo.InvariantCulture, $"number {number} was answered {body}"));
            return 0;
        }

        return row.GetInt64();
    }

    private Uri AnyServer() => servers[random.Next(0, servers.Length - 1)];
}
