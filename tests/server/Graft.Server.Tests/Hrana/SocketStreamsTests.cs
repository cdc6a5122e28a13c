using System.Text;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests the temporary objects of a WebSocket's streams, which may close after any response.</summary>
public sealed class SocketStreamsTests
{
    private const string Copy = "CREATE TEMP TABLE parked AS SELECT * FROM t";
    private const string Use = "SELECT * FROM parked";
    private const string Trigger = "CREATE TEMP TRIGGER g UPDATE ON t BEGIN SELECT 1; END";
    private const string Fire = "UPDATE t SET a = 1";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(nameof(HranaKind.Sequence))]
    [InlineData(nameof(HranaKind.Batch))]
    [InlineData(nameof(HranaKind.OpenCursor))]
    public async Task Only_the_first_use_of_a_stream_cannot_leave_an_unused_copy_or_trigger(string form)
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t AS SELECT 1 AS a"]""");
        HranaKind kind = Enum.Parse<HranaKind>(form);
        string[][] refused =
        [
            [Copy],
            [$"BEGIN;{Copy};COMMIT"],
            [$"PRAGMA foreign_keys=off;BEGIN;{Copy};COMMIT;PRAGMA foreign_keys=on"],
            [$"{Copy};BEGIN;DELETE FROM t;COMMIT"],
            [$"BEGIN;{Copy}", "COMMIT"],
            [Trigger],
            ["CREATE TRIGGER temp.g UPDATE ON t BEGIN SELECT 1; END"],
            [$"BEGIN;{Fire};{Trigger};INSERT INTO t VALUES (1);COMMIT"],
            [$"BEGIN;{Trigger}", "COMMIT"],
        ];
        string[][] accepted =
        [
            ["SELECT 1", Copy, Use],
            ["SELECT 1", Trigger, Fire],
            [$"BEGIN;{Fire};{Trigger};{Fire};COMMIT"],
            [$"BEGIN;{Fire};{Trigger}", Fire, "COMMIT"],
            [$"BEGIN;{Trigger};DROP TRIGGER g;COMMIT"],
            [$"{Trigger};PRAGMA foreign_keys=on;{Fire}"],
            ["CREATE TEMP TABLE parked(a)", "INSERT INTO parked SELECT a FROM t", Use],
            [$"BEGIN;{Copy};{Use};COMMIT", Use],
            [$"{Copy};PRAGMA foreign_keys=on;{Use}", Use],
        ];

        foreach (string[] requests in refused)
        {
            Assert.Contains("would be lost unused", await RunAsync(server, kind, requests), StringComparison.Ordinal);
        }

        foreach (string[] requests in accepted)
        {
            Assert.DoesNotContain("\"message\"", await RunAsync(server, kind, requests), StringComparison.Ordinal);
        }
    }

    // Each step depends on the previous one, and a failed COMMIT is rolled back, as in libSQL's clients.
    private static List<HranaStep> StepsOf(string script)
    {
        List<HranaStep> steps = [];
        var text = new SqlStatement(script.Replace("COMMIT", "COMMIT;ROLLBACK", StringComparison.Ordinal));
        foreach (string sql in text.Split().Select(static each => each.Sql.Trim(';')))
        {
            var previous = new HranaCondition.Ok(steps.Count - 1);
            HranaCondition? condition =
                steps.Count == 0 || sql is "PRAGMA foreign_keys=on" or "BEGIN" ? null
                : sql == "ROLLBACK" ? new HranaCondition.Not(previous)
                : previous;
            steps.Add(new(condition, new(new(Encoding.UTF8.GetBytes(sql), null), [], [], WantsRows: false)));
        }

        return steps;
    }

    // Sends each request after the response to the previous one, and returns all responses.
    private static async Task<string> RunAsync(SqliteServer server, HranaKind kind, string[] requests)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        var budget = new MemoryBudget(1 << 20);
        var resources = new HranaResources(
            (_, _) => SqlConnectionTests.Open(server),
            new NoDatabase(),
            budget,
            budget,
            new ServerOptions()
        );
        var client = new HranaClient(Caller.Anybody, ("", ""), "one");
        using var permits = new SocketPermits();
        await using var streams = new SocketStreams(resources, resources.TextsFor(client), permits, cancellation);
        var responses = new StringBuilder();
        await SendAsync(new(HranaKind.OpenStream));
        foreach (string script in requests)
        {
            await SendAsync(new(kind) { Text = new(Encoding.UTF8.GetBytes(script), null), Steps = StepsOf(script) });
            if (kind == HranaKind.OpenCursor)
            {
                await SendAsync(new(HranaKind.FetchCursor) { EntriesMax = 100 });
                await SendAsync(new(HranaKind.CloseCursor));
            }
        }

        return responses.ToString();

        async Task SendAsync(HranaRequest request)
        {
            using var output = new PooledBufferWriter();
            using var writer = new HranaJsonWriter(output, isSocket: true);
            await streams.Take(request, 1, client).Answer(writer);
            await output.SendAsync(
                (piece, _) =>
                {
                    responses.Append(Encoding.UTF8.GetString(piece.Span));
                    return default;
                }
            );
        }
    }
}
