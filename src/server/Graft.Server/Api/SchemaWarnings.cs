using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Names the objects that won't work after a SQL script has been loaded.</summary>
internal static class SchemaWarnings
{
    private const string Unchecked = "the script was applied, but the schema wasn't checked for missing extensions";

    /// <summary>Returns one line for each unmet need; null if there is none, or if the script failed.</summary>
    internal static async Task<string?> FindAsync(ISqlDatabase database, RequestContext exchange, SqlWritten loaded)
    {
        if (loaded.Answer.FirstFailure is not null || database.Machine is not { } machine)
        {
            return null;
        }

        var query = new SqlQuery([new SqlStatement("SELECT sql FROM sqlite_master WHERE sql IS NOT NULL")])
        {
            Asker = exchange.Asker,
        };
        try
        {
            SqlRead read = await database.QueryAsync(
                query,
                () => query.AnswerBytesMax,
                ReadConsistency.AtLeast(loaded.Index),
                exchange.Timeout,
                exchange.Aborted
            );
            if (read.Answer.Results is not [SqlRows rows] || machine.Extensions.Problem is not null)
            {
                return Unchecked;
            }

            List<SchemaNeed> unmet = SchemaNeeds.Find(
                Enumerable.Range(0, rows.Count).Select(row => Encoding.UTF8.GetBytes(rows[row][0].Text)),
                machine.Meets
            );
            return unmet.Count == 0 ? null : string.Join('\n', unmet.Select(static need => need.Warning));
        }
        catch (GraftException)
        {
            // The script has committed. An error would make the client run it again.
            return Unchecked;
        }
    }
}
