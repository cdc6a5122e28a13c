using System.Globalization;
using System.Text.Json;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary><c>graft log</c> without a directory: fetches committed entries from a running node.</summary>
internal static class PeerLog
{
    // The most entries that a node returns per request.
    private const int EntriesMax = 1000;
    private const int EntriesByDefault = 20;
    private const int EntriesBefore = 10;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    internal static async Task<int> InspectAsync(
        Invocation run,
        LogIndex? from,
        LogIndex? to,
        string? text,
        bool isSummary,
        CancellationToken cancellation
    )
    {
        ulong count = (from, to) switch
        {
            ({ } first, { } last) when first > last => throw Failure.Usage(
                $"--from {first.Value} lies behind --to {last.Value}"
            ),
            ({ } first, { } last) => Math.Min(EntriesMax, last.Value - first.Value + 1),
            (null, { } last) => Math.Min(EntriesByDefault, last.Value),
            _ => (ulong)(text is not null || from is not null ? EntriesMax : EntriesByDefault),
        };
        using var http = new NodeHttp(run, run.Seeds.Addresses);
        (ulong commit, LogRow[] all) = await FetchAsync(
            http,
            count,
            from?.Value ?? (to is { } end ? end.Value - count + 1 : null),
            cancellation
        );
        LogRow[] entries = isSummary ? [] : Array.FindAll(all, entry => entry.Has(text));
        await run.Terminal.Out.WriteAsync(run.IsJson ? JsonText.OfKind("Log", json =>
                {
                    json.WriteString("address", http.Node.ToString());
                    json.WriteNumber("knownCommitted", commit);
                    json.WriteStartArray("entries");
                    Array.ForEach(entries, entry => entry.WriteJson(json));
                    json.WriteEndArray();
                }) : $"{http.Node}, committed up to {Words.Number(commit)}\n{(entries.Length == 0 ? "" : $"\n{LogRow.Table(run, entries)}")}");
        return 0;
    }

    /// <summary>Fetches one entry.</summary>
    /// <exception cref="FailureException">The node doesn't have the entry, or doesn't have it yet.</exception>
    internal static async Task<LogRow> FindAsync(Invocation run, LogIndex index, CancellationToken cancellation)
    {
        using var http = new NodeHttp(run, run.Seeds.Addresses);
        (ulong commit, LogRow[] found) = await FetchAsync(http, 1, index.Value, cancellation);
        return found is [var entry, ..]
            ? entry
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"there is no entry {index.Value} yet, as far as {http.Node} knows")
                {
                    Facts = [$"committed up to {Words.Number(commit)}; later entries may still be replaced"],
                }
            );
    }

    /// <summary>Prints new entries as they are committed, until Ctrl+C.</summary>
    internal static async Task<int> TailAsync(Invocation run, FollowCancellation end)
    {
        CancellationToken cancellation = end.Token;
        using var http = new NodeHttp(run, run.Seeds.Addresses);
        ulong? next = null;
        try
        {
            while (!cancellation.IsCancellationRequested)
            {
                (ulong commit, LogRow[] entries) = await FetchAsync(
                    http,
                    next is null ? EntriesBefore : (ulong)EntriesMax,
                    next,
                    cancellation
                );
                end.HasAnswer = true;
                foreach (LogRow entry in entries)
                {
                    await run.Terminal.Out.WriteAsync(entry.Line(run.IsJson));
                }

                next = entries is [.., var last] ? last.Index + 1 : next ?? commit + 1;
                if (entries.Length < EntriesMax)
                {
                    await Task.Delay(PollInterval, run.Terminal.Time, cancellation)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        }
        catch (Exception ended)
            when (ended is OperationCanceledException or FailureException { Failure.Code: FailureCode.Interrupted })
        {
            // Cancellation is the normal way to stop.
        }

        return end.Code();
    }

    private static async Task<(ulong Commit, LogRow[] Entries)> FetchAsync(
        NodeHttp http,
        ulong count,
        ulong? from,
        CancellationToken cancellation
    )
    {
        string path = string.Create(
            CultureInfo.InvariantCulture,
            $"api/v1/log?count={count}{(from is { } at ? $"&from={at}" : "")}"
        );
        using HttpResponseMessage answer = await http.SendAsync(HttpMethod.Get, path, null, cancellation);
        using JsonDocument said = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(cancellation));
        return said.RootElement.TryGetProperty("message", out JsonElement missing)
            ? throw new FailureException(new Failure(FailureCode.Refused, missing.GetString()!))
            : (
                said.RootElement.GetProperty("commit").GetUInt64(),
                [.. said.RootElement.GetProperty("entries").EnumerateArray().Select(LogRow.Of)]
            );
    }
}
