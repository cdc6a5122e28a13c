using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Reports per-statement cost statistics for this node: <c>/api/v1/statements</c>.</summary>
/// <remarks>
/// The SQL texts contain no values but can name any table, so the caller needs permission to read all tables.
/// </remarks>
internal sealed class StatementsApi(ISqlDatabase database)
{
    private const int CountDefault = 100;

    private DateTimeOffset _since = TimeProvider.System.GetUtcNow();

    internal Task ListAsync(RequestContext exchange)
    {
        Func<SqlStatementCost, double> weight = exchange.Parameters.Find("order") switch
        {
            "p99" => static cost => cost.Slow.TotalSeconds,
            "count" => static cost => cost.Count,
            "last" => static cost => cost.Last.Ticks,
            _ => static cost => cost.Total.TotalSeconds,
        };
        IEnumerable<SqlStatementCost> costs = (database.Machine?.ReadStatementCosts() ?? [])
            .OrderByDescending(weight)
            .Take((int)Math.Min(exchange.Parameters.Count("count") ?? CountDefault, int.MaxValue));
        return RespondAsync(exchange, costs);
    }

    internal Task ForgetAsync(RequestContext exchange)
    {
        database.Machine?.ForgetStatementCosts();
        _since = TimeProvider.System.GetUtcNow();
        return RespondAsync(exchange, []);
    }

    private Task RespondAsync(RequestContext exchange, IEnumerable<SqlStatementCost> costs)
    {
        var response = new JsonObject
        {
            ["since"] = _since.ToString("O", CultureInfo.InvariantCulture),
            ["statements"] = new JsonArray([.. costs.Select(static cost => (JsonNode)Describe(cost))]),
        };
        return exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private static JsonObject Describe(SqlStatementCost cost) =>
        new()
        {
            ["sql"] = cost.Sql,
            ["writes"] = cost.IsWrite,
            ["count"] = cost.Count,
            ["total"] = cost.Total.TotalSeconds,
            ["median"] = cost.Median.TotalSeconds,
            ["p99"] = cost.Slow.TotalSeconds,
            ["longest"] = cost.Longest.TotalSeconds,
            ["rows"] = cost.Rows,
            ["last"] = cost.Last.ToString("O", CultureInfo.InvariantCulture),
        };
}
