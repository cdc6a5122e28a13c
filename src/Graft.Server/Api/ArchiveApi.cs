using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Archive;

namespace Graft.Server;

/// <summary>Reports the points in time that the archive can restore: <c>/api/v1/archive</c>.</summary>
internal sealed class ArchiveApi(ClusterView cluster, NodeArchive? archive)
{
    internal async Task ShowAsync(RequestContext exchange)
    {
        JsonObject response = archive is null
            ? new JsonObject { ["place"] = null }
            : await DescribeAsync(archive, exchange);
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private async Task<JsonObject> DescribeAsync(NodeArchive nodeArchive, RequestContext exchange)
    {
        ArchiveHealth health = nodeArchive.Health;
        var response = new JsonObject
        {
            ["place"] = nodeArchive.Location,
            ["behind_seconds"] = (await FindDelayAsync(health, exchange))?.TotalSeconds,
            ["trouble"] = health.Trouble.Length > 0 ? health.Trouble : null,
            ["trouble_since"] = TextOf(health.Since),
            ["retention_days"] = nodeArchive.Retention.TotalDays,
        };
        try
        {
            Inventory inventory = await nodeArchive
                .GetInventoryAsync(exchange.Aborted)
                .WaitAsync(exchange.Timeout, exchange.Aborted);
            response["bytes"] = inventory.Bytes;
            response["groups"] = new JsonArray([.. inventory.Histories.Select(DescribeGroup)]);
            response["damaged"] = new JsonArray([.. inventory.Damaged.Select(static each => (JsonNode)each.Message)]);
        }
        catch (ArchiveException exception)
        {
            response["error"] = exception.Message;
        }
        catch (TimeoutException)
        {
            response["error"] = $"timed out listing the archive at {nodeArchive.Location}; retry with a longer timeout";
        }

        return response;
    }

    // Only the leader knows how far the archive lags.
    private async Task<TimeSpan?> FindDelayAsync(ArchiveHealth own, RequestContext exchange)
    {
        if (cluster.Group.HasLeaderRole)
        {
            return own.Behind;
        }

        IReadOnlyList<MemberReport> reports = await cluster.QueryMembersAsync(exchange.Aborted);
        return reports.FirstOrDefault(report => report.Node == cluster.Group.Leader)?.Vitals?.ArchiveBehind;
    }

    private static JsonObject DescribeGroup(GroupHistory history) =>
        new()
        {
            ["group"] = history.Group.ToString(),
            ["epoch"] = (long)history.Epoch.Number,
            ["since"] = TextOf(
                history.Bases.Count > 0 && history.Pieces is not [{ First.Value: 1 }, ..]
                    ? history.Bases[0].Name.Time
                    : (history.Pieces is [var first, ..] ? first.Time : null)
            ),
            ["until"] = TextOf(history.Time),
            ["restorable"] = new JsonArray([.. history.Restorable.Select(static range => (JsonNode)Describe(range))]),
            ["missing"] = new JsonArray([
                .. history.Missing.Select(static missing =>
                {
                    JsonObject range = Describe(missing.Entries);
                    (range["after"], range["before"]) = (TextOf(missing.After), TextOf(missing.Before));
                    return (JsonNode)range;
                }),
            ]),
        };

    private static JsonObject Describe(IndexRange range) =>
        new() { ["first"] = range.First.Value, ["last"] = range.Last.Value };

    // Year 1 marks entries that have no timestamp.
    private static string? TextOf(DateTimeOffset? time) =>
        time is { Year: > 1 } known
            ? known.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
            : null;
}
