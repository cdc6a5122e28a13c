using System.Globalization;
using System.Text.Json;
using Graft.Archive;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>Asks a running cluster how much of its log an archive can be expected to contain.</summary>
/// <param name="http">The connection to a node.</param>
/// <param name="timeout">The time limit for each request.</param>
internal sealed class ClusterLog(NodeHttp http, TimeSpan timeout)
{
    /// <summary>Returns the last write up to an index, or the index itself if the node doesn't show its log.</summary>
    /// <remarks>Other entries, such as that of a new leader, are archived only with the next write.</remarks>
    internal async Task<LogIndex> FindLastWriteAsync(ulong last, CancellationToken cancellation)
    {
        for (ulong index = last; index > 0 && last - index < HistoryReplay.RecentEntries; index--)
        {
            using JsonDocument? page = await TryGetAsync(
                string.Create(CultureInfo.InvariantCulture, $"api/v1/log?count=1&from={index}"),
                cancellation
            );
            if (
                page is null
                || !page.RootElement.TryGetProperty("entries", out JsonElement entries)
                || entries.GetArrayLength() == 0
                || LogRow.Of(entries[0]) is not { Time: null } entry
                || entry.Index != index
            )
            {
                return new LogIndex(index);
            }
        }

        return new LogIndex(last - Math.Min(last, HistoryReplay.RecentEntries));
    }

    /// <summary>Returns false if the cluster reports that it has no archive.</summary>
    internal async Task<bool> MayBeArchivingAsync(CancellationToken cancellation)
    {
        using JsonDocument? status = await TryGetAsync("api/v1/archive?brief", cancellation);
        return status is null
            || status.RootElement.TryGetProperty("state", out _)
            || (status.RootElement.TryGetProperty("place", out JsonElement at) && at.ValueKind != JsonValueKind.Null);
    }

    private async Task<JsonDocument?> TryGetAsync(string path, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(timeout);
        try
        {
            using HttpResponseMessage response = await http.SendAsync(HttpMethod.Get, path, null, limit.Token);
            return NodeHttp.Parse(await response.Content.ReadAsStringAsync(limit.Token), Outcome.None);
        }
        catch (Exception exception)
            when (exception is FailureException or OperationCanceledException or HttpRequestException
                && !cancellation.IsCancellationRequested
            )
        {
            // For example, the user isn't an administrator. The undo then waits for the archive.
            return null;
        }
    }
}
