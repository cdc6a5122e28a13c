using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Returns query plans, and the parts of the schema that the caller may see.</summary>
/// <param name="cluster">The database's view of the cluster.</param>
/// <param name="database">The database.</param>
/// <param name="vitals">Provides the database size.</param>
internal sealed class SchemaApi(ClusterView cluster, ISqlDatabase database, NodeHealthCollector vitals)
{
    private const string Explain = "EXPLAIN QUERY PLAN ";
    private const int AnswerBytesMax = 16 << 20;

    /// <summary>
    /// Returns the schema. With <c>sizes</c>, includes each table's approximate row count and size in bytes.
    /// </summary>
    internal async Task ReadAsync(RequestContext exchange)
    {
        await CatchUpAsync(exchange);

        // With thousands of tables the response is large, so reserve memory like any other large response.
        await exchange.ReserveResponseAsync(AnswerBytesMax);

        // Query the schema without a user, since the caller may be allowed to read only some tables. The result is
        // filtered here instead.
        SqlAnswer answer = await QueryAsync(exchange, SchemaTree.Queries, TimeSpan.FromSeconds(10), user: null);
        if (answer.Results is not [SqlRows, ..])
        {
            throw new RequestRefusedException($"failed to read the schema: {answer.FirstFailure?.Message}");
        }

        var tree = new SchemaTree(answer, exchange.Caller.Rights);
        if (exchange.Parameters.Has("sizes"))
        {
            var sizes = new TableSizes(tree.Tables, (statements, time) =>
                QueryAsync(exchange, statements, time, exchange.Caller.UserOfReads)
            );
            await sizes.AddAsync();
            tree.Bytes = (await SizeAsync(exchange), true);
        }

        await exchange.RespondLargeAsync(output => tree.Write(output, exchange.Parameters.Has("pretty")));
    }

    /// <summary>
    /// Returns SQLite's query plan for a statement: <c>{"sql":"…"}</c>. The statement isn't executed and needs no
    /// parameter values.
    /// </summary>
    internal async Task PlanAsync(RequestContext exchange)
    {
        string sql = JsonTree.ReadOnlyText(await exchange.ReadBodyAsync(), "sql")
            ?? throw new RequestRefusedException("the request body must be {\"sql\":\"SELECT …\"}");
        SqlDescription description = await DatabaseOf(exchange)
            .DescribeAsync(
                new SqlStatement(sql),
                exchange.Caller.UserOfReads,
                exchange.Asker,
                exchange.Timeout,
                exchange.Aborted
            );
        JsonObject answer = description.Failure is { } failure
            ? new JsonObject { ["error"] = failure.Message }
            : PlanOf(
                await QueryAsync(
                    exchange,
                    [
                        new SqlStatement(
                            description.IsExplain ? sql : Explain + sql,
                            [.. description.Parameters.Select(NullParameterFor)]
                        ),
                    ],
                    exchange.Timeout,
                    exchange.Caller.UserOfReads
                )
            );
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, answer));
    }

    private ISqlDatabase DatabaseOf(RequestContext exchange) => database.Named(exchange.Parameters.Find("database"));

    // Meets the request's consistency level once, so that its queries can be local. Under graft run, only a query finds
    // the group that holds the database.
    private async Task CatchUpAsync(RequestContext exchange)
    {
        ReadChoice choice = ReadChoice.Of(exchange.Parameters, cluster.IsVoter, cluster.NamedGroup);
        var empty = new SqlQuery([new SqlStatement($"{StatementTimes.ConsolePrefix}SELECT 0 WHERE 0")]);
        if (choice.After is { } after)
        {
            await WaitAsync(ReadConsistency.AtLeast(after));
        }

        await WaitAsync(choice.Consistency);

        async Task WaitAsync(ReadConsistency consistency) =>
            await DatabaseOf(exchange)
                .QueryAsync(
                    empty,
                    static () => ResponseSizes.MaxUnreservedResultBytes,
                    consistency,
                    exchange.Timeout,
                    exchange.Aborted
                );
    }

    private async Task<long?> SizeAsync(RequestContext exchange)
    {
        if (await DatabaseOf(exchange).FindOtherGroupAsync(exchange.Timeout, exchange.Aborted) is null)
        {
            return (await vitals.ReadAsync(cluster.Group.Id)).DatabaseBytes;
        }

        SqlStatement[] pragmas = [new("PRAGMA page_count"), new("PRAGMA page_size")];
        SqlAnswer answer = await QueryAsync(exchange, pragmas, exchange.Timeout, user: null);
        return answer.Results is [SqlRows { Count: 1 } count, SqlRows { Count: 1 } size]
            ? count[0][0].Integer * size[0][0].Integer
            : null;
    }

    private static SqlParameter NullParameterFor(string? parameter) =>
        new(parameter is null or ['?', ..] ? null : parameter[1..], SqlValue.Null);

    private static JsonObject PlanOf(SqlAnswer answer)
    {
        if (answer.Results.OfType<SqlRows>().FirstOrDefault() is not { Columns.Count: 4 } rows)
        {
            return new JsonObject { ["error"] = answer.FirstFailure?.Message ?? "this statement has no query plan" };
        }

        var steps = new JsonArray();
        for (int row = 0; row < rows.Count; row++)
        {
            ReadOnlySpan<SqlValue> step = rows[row];
            steps.Add(
                (JsonNode)
                    new JsonObject
                    {
                        ["id"] = step[0].Integer,
                        ["parent"] = step[1].Integer,
                        ["detail"] = step[3].Text,
                    }
            );
        }

        return new JsonObject { ["plan"] = steps };
    }

    private async Task<SqlAnswer> QueryAsync(
        RequestContext exchange,
        IReadOnlyList<SqlStatement> statements,
        TimeSpan time,
        string? user
    )
    {
        var query = new SqlQuery([
            .. statements.Select(static each => each with { Sql = StatementTimes.ConsolePrefix + each.Sql }),
        ])
        {
            User = user,
            Asker = exchange.Asker,
            TimeMax = time,
            RowsMax = int.MaxValue,
            AnswerBytesMax = AnswerBytesMax,
        };
        SqlRead read = await DatabaseOf(exchange)
            .QueryAsync(query, static () => AnswerBytesMax, ReadConsistency.Local, exchange.Timeout, exchange.Aborted);
        return read.Answer;
    }
}
