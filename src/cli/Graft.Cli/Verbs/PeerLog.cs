using System.Globalization;
using System.Text.Json;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary><c>graft log</c> without a directory: fetches committed entries from a running node.</summary>
internal static class PeerLog
{
    // The maximum number of entries that a node returns per request.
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
        if (from > to)
        {
            throw Failure.Usage($"--from {from.Value.Value} must not be greater than --to {to.Value.Value}");
        }

        using var http = new NodeHttp(run, run.Seeds.Addresses);
        (ulong commit, _) = await FetchAsync(http, 1, null, cancellation);
        ulong last = Math.Min(to?.Value ?? commit, commit);
        ulong lowest = text is null && last > EntriesByDefault ? last - EntriesByDefault + 1 : 1;
        LogRow[] entries = isSummary
            ? []
            : await SearchAsync(
                http,
                from?.Value ?? await FindFirstAsync(http, lowest, last, cancellation),
                last,
                text,
                cancellation
            );
        if (run.IsJson)
        {
            await run.Terminal.PrintAsync(JsonText.OfKind("Log", json =>
                {
                    json.WriteString("address", http.Node.ToString());
                    json.WriteNumber("knownCommitted", commit);
                    json.WriteStartArray("entries");
                    Array.ForEach(entries, entry => entry.WriteJson(json));
                    json.WriteEndArray();
                }));
        }
        else
        {
            await run.Terminal.PrintAsync(
                $"{http.Node}, committed up to {Words.Number(commit)}\n"
                    + $"{(entries.Length == 0 ? "" : $"\n{LogRow.Table(run, entries)}")}"
            );
        }

        await GroupLabels.ReportOmittedAsync(run, http.Node, cancellation);
        return 0;
    }

    /// <summary>Fetches one entry.</summary>
    /// <exception cref="FailureException">
    /// The entry is no longer in the node's log, or is not committed yet.
    /// </exception>
    internal static async Task<LogRow> FindAsync(Invocation run, LogIndex index, CancellationToken cancellation)
    {
        using var http = new NodeHttp(run, run.Seeds.Addresses);
        (ulong commit, LogRow[] found) = await FetchAsync(http, 1, index.Value, cancellation);
        return found is [var entry, ..]
            ? entry
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"entry {index.Value} is not yet committed on {http.Node}")
                {
                    Facts = [$"the log is committed up to {Words.Number(commit)}; later entries may still be replaced"],
                }
            );
    }

    /// <summary>Prints new entries as they are committed, until Ctrl+C or <c>--timeout</c>.</summary>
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
                end.HasResponse = true;
                if (next is null)
                {
                    await GroupLabels.ReportOmittedAsync(run, http.Node, cancellation);
                }

                foreach (LogRow entry in entries)
                {
                    await run.Terminal.PrintAsync(entry.Line(run.IsJson));
                }

                next = entries is [.., var last] ? last.Index + 1 : next ?? commit + 1;
                if (entries.Length < EntriesMax)
                {
                    await Task.Delay(PollInterval, run.Terminal.Time, cancellation)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or FailureException { Failure.Code: FailureCode.Interrupted })
        {
            // Cancellation is the normal way to stop.
        }

        return end.Code();
    }

    private static async Task<LogRow[]> SearchAsync(
        NodeHttp http,
        ulong next,
        ulong last,
        string? text,
        CancellationToken cancellation
    )
    {
        var found = new List<LogRow>();
        while (next <= last)
        {
            (_, LogRow[] page) = await FetchAsync(http, Math.Min(EntriesMax, last - next + 1), next, cancellation);
            if (page.Length == 0)
            {
                break;
            }

            found.AddRange(page.Where(entry => entry.Has(text)));
            next = page[^1].Index + 1;
        }

        return [.. found];
    }

    // Returns the first index in a range that the node hasn't compacted, or the end of the range if there is none. A
    // node doesn't report where its log starts, so this is a binary search.
    private static async Task<ulong> FindFirstAsync(
        NodeHttp http,
        ulong low,
        ulong high,
        CancellationToken cancellation
    )
    {
        for (ulong probe = low; low < high; probe = low + ((high - low) / 2))
        {
            try
            {
                await FetchAsync(http, 1, probe, cancellation);
                high = probe;
            }
            catch (FailureException compacted) when (compacted.Failure.Code == FailureCode.Refused)
            {
                low = probe + 1;
            }
        }

        return low;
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
        using HttpResponseMessage response = await http.SendAsync(HttpMethod.Get, path, null, cancellation);
        using JsonDocument document = NodeHttp.Parse(
            await response.Content.ReadAsStringAsync(cancellation),
            Outcome.None
        );
        return document.RootElement.TryGetProperty("message", out JsonElement missing)
            ? throw new FailureException(new Failure(FailureCode.Refused, missing.GetString()!))
            : (
                document.RootElement.GetProperty("commit").GetUInt64(),
                [.. document.RootElement.GetProperty("entries").EnumerateArray().Select(LogRow.Of)]
            );
    }
}
