using System.Text;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Reads and changes the extensions that a database has enabled.</summary>
internal static class ClusterExtensions
{
    internal static async Task<int> SetAsync(
        Invocation run,
        Connection connection,
        string text,
        CancellationToken cancellation
    )
    {
        ExtensionList list = ExtensionList.TryParse(text)
            ?? throw Failure.Usage($"{ExtensionList.Key}: expected {ExtensionList.Syntax}, found '{text}'");
        NodeVitals? leader = await ClusterTimeZone.QueryLeaderVitalsAsync(run, connection, cancellation);
        string before = ExtensionFacts.Enabled.Text(leader)
            ?? throw ClusterSettingCalls.Unsupported(run, ExtensionList.Key, ExtensionList.Unsupported);

        // The node asks the other members, which this client may be unable to reach.
        using var http = new NodeHttp(run, [.. run.Seeds.Addresses]);
        using var body = new StringContent(
            $$"""{"{{ExtensionList.Key}}":"{{list}}"}""",
            Encoding.UTF8,
            "application/json"
        );
        string path = $"api/v1/settings?timeout={ClusterSetting.Format(run.LongTimeout)}";
        using HttpResponseMessage response = await http.SendAsync(
            HttpMethod.Post,
            path,
            body,
            cancellation,
            takesConflict: true
        );
        if (!response.IsSuccessStatusCode)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"can't set {ExtensionList.Key}={list}")
                {
                    Facts = [(await response.Content.ReadAsStringAsync(cancellation)).Trim()],
                    Outcome = Outcome.NotApplied,
                    Hints = ["graft help extensions"],
                }
            );
        }

        await run.Terminal.Out.WriteAsync(run.IsJson ? JsonText.OfKind("ClusterSettingChanged", json =>
                {
                    json.WriteString("name", ExtensionList.Key);
                    json.WriteString("value", list.ToString());
                    json.WriteString("before", before);
                }) : $"{ExtensionList.Key}: {list} (before: {before})\n");
        return 0;
    }

    /// <summary>Returns the needs that the database doesn't meet. Sends no request if there are no needs.</summary>
    internal static async Task<SchemaNeed[]> FindUnmetAsync(
        Invocation run,
        Connection connection,
        IReadOnlyList<SchemaNeed> needs,
        CancellationToken cancellation
    )
    {
        if (needs.Count == 0)
        {
            return [];
        }

        byte[] query = SqlWire.Encode(new SqlQuery([new SqlStatement(BuiltInNames.Query)]) { TimeMax = run.Timeout });
        SqlAnswer answer = await connection.CallAsync(
            CallKind.Read,
            async (client, cancel) =>
                SqlWire.DecodeAnswer((await client.QueryAsync(query, default, default, cancel)).Answer),
            cancellation
        );
        if (answer.Results is not [SqlRows rows])
        {
            // An account may be allowed to import, but not to read the lists.
            return [];
        }

        var names = Enumerable.Range(0, rows.Count).Select(row => rows[row][0].Text).ToHashSet(StringComparer.Ordinal);
        return [.. needs.Where(need => need.Kind == SchemaNeed.Collation || !names.Contains(need.Name))];
    }
}
