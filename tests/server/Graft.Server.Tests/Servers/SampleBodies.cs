using System.Text;

namespace Graft.Server.Tests;

/// <summary>Request bodies for the tests that call every route.</summary>
internal static class SampleBodies
{
    /// <summary>Returns a body that runs a short statement, or an empty one if the route runs no SQL.</summary>
    internal static string For(string path, string sql, string? baton = null)
    {
        string statement = $$""" "stmt":{"sql":"{{sql}}"} """;
        (string json, string protobuf) = baton is null ? ("", "") : ($"\"baton\":\"{baton}\",", Field(1, baton));
        return path switch
        {
            "/db/execute" or "/db/query" or "/db/request" or "/db/sql" => $"[\"{sql}\"]",
            "/db/load" => sql,
            "/api/v1/plan" or "/api/v1/databases/execute" => $$"""{"sql":"{{sql}}"}""",
            "/" => $$"""{"statements":["{{sql}}"]}""",
            "/v1/execute" => $$"""{ {{statement}} }""",
            "/v1/batch" or "/v3/cursor" or "/v3-graft/cursor" =>
                $$"""{ {{json}} "batch":{"steps":[{ {{statement}} }]} }""",
            "/v2/pipeline" or "/v3/pipeline" or "/v3-graft/pipeline" =>
                $$"""{ {{json}} "requests":[{"type":"execute",{{statement}} }]}""",
            "/v3-protobuf/pipeline" => protobuf + Field(2, Field(2, Field(1, Field(1, sql)))),
            "/v3-protobuf/cursor" => protobuf + Field(2, Field(1, Field(2, Field(1, sql)))),
            // With this padding, all bytes of the header are ASCII characters.
            DriverPaths.Frames => Encoding.UTF8.GetString(FrameClient.Execute(sql.PadRight(256)).Encode()),
            _ => "",
        };
    }

    // A length-delimited protobuf field.
    private static string Field(int number, string content) =>
        $"{(char)((number << 3) | 2)}{(char)Encoding.UTF8.GetByteCount(content)}{content}";
}
