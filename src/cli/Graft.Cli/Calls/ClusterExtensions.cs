using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Compares what a schema needs with the extensions that a database has enabled.</summary>
internal static class ClusterExtensions
{
    /// <summary>Returns the database's setting; null if it has none, or if the leader didn't report it.</summary>
    internal static async Task<ExtensionList?> QueryAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        try
        {
            return Read(await ClusterTimeZone.QueryLeaderVitalsAsync(run, connection, cancellation));
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            // The command's other calls don't need the leader's own address, which may be unreachable from here.
            return null;
        }
    }

    /// <summary>Returns the setting in a node's report, with its shared names; null if the report has none.</summary>
    internal static ExtensionList? Read(NodeVitals? vitals) =>
        ExtensionFacts.Enabled.Text(vitals) is { } text
            ? ExtensionList.TryParse(text)?.WithShared(ExtensionFacts.Shared.Text(vitals))
            : null;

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
