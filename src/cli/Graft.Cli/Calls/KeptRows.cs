using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Determines whether a failed statement may have kept some of its changes.</summary>
/// <remarks>
/// Only the FAIL conflict resolution keeps them, and never for a foreign key (https://sqlite.org/lang_conflict.html).
/// A result doesn't identify the resolution, which either the statement or the schema can choose.
/// </remarks>
internal static class KeptRows
{
    internal const string Explanation =
        "a statement that uses OR FAIL, ON CONFLICT FAIL or RAISE(FAIL) keeps the rows that it changed before the "
        + "error, unless its transaction is rolled back";

    internal static bool HasConflict(SqlAnswer response) =>
        response.Refusal is null
        && response.Results.Any(static each =>
            each is SqlFailure { Code: not ResultCode.ConstraintForeignKey } failure
            && ResultCode.Primary(failure.Code) == ResultCode.Constraint
        );

    /// <summary>Returns false only if neither the SQL nor the schema contains the keyword.</summary>
    internal static async Task<bool> MayUseFailAsync(Connection connection, string sql, CancellationToken cancellation)
    {
        if (new SqlWords(NameText.Bytes(sql)).Has("fail"))
        {
            return true;
        }

        const string Search = "SELECT 1 FROM sqlite_master WHERE lower(sql) GLOB '*[^a-z_]fail[^a-z_]*' LIMIT 1";
        byte[] query = SqlWire.Encode(new SqlQuery([new SqlStatement(Search)]));
        try
        {
            QueryResult found = await connection.Client.QueryAsync(
                query,
                ReadConsistency.Linearizable,
                default,
                cancellation
            );
            return SqlWire.DecodeAnswer(found.Answer).Results is not [SqlRows { Count: 0 }];
        }
        catch (GraftException)
        {
            // The write's own error is the one to report.
            return true;
        }
    }
}
