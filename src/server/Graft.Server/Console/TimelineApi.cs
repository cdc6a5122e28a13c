using System.Globalization;
using System.Text.Json.Nodes;

namespace Graft.Server;

/// <summary>Lists this node's event history: <c>/api/v1/timeline</c>.</summary>
internal sealed class TimelineApi(ClusterView cluster, Timeline timeline)
{
    private const int CountMax = 4000;
    private const int CountDefault = 500;

    internal Task ListAsync(RequestContext exchange)
    {
        long count = exchange.Parameters.Count("count") ?? CountDefault;
        if (count is < 1 or > CountMax)
        {
            throw new RequestRefusedException($"count must be between 1 and {CountMax}");
        }

        TimelineEvent[] events = timeline.Read(exchange.Parameters.Count("before") ?? long.MaxValue, (int)count);
        var response = new JsonObject
        {
            ["node"] = cluster.Node.Id.ToString(),
            ["now"] = TimeProvider.System.GetUtcNow().ToString("O", CultureInfo.InvariantCulture),
            ["events"] = new JsonArray([.. events.Select(static each => (JsonNode)each.ToJson())]),
        };
        return exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }
}
