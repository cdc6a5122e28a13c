using System.Text;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Finds the objects of a SQL file that need more than Graft's built-in functions and modules.</summary>
internal static class ScriptNeeds
{
    /// <summary>Names each object that needs something that the database lacks.</summary>
    internal static async Task WarnAsync(
        Invocation run,
        Connection connection,
        IEnumerable<byte[]> definitions,
        CancellationToken cancellation
    )
    {
        foreach (
            SchemaNeed need in await ClusterExtensions.FindUnmetAsync(
                run,
                connection,
                Find(run, definitions),
                cancellation
            )
        )
        {
            run.Warn($"warning: {need.Warning}");
        }
    }

    /// <summary>Explains why a dump could not be converted on this machine, if it needs an extension.</summary>
    internal static void ThrowIfUnmet(Invocation run, TextSource source, ExtensionSet extensions, string error)
    {
        string[] unmet;
        try
        {
            IEnumerable<byte[]> definitions = SqlFile
                .ReadAll(source, new DumpCounters())
                .Select(static step => DefinitionIn(step.Statement.Sql))
                .OfType<byte[]>();
            unmet = [.. from need in Find(run, definitions) where !need.IsMetBy(extensions) select need.Warning];
        }
        catch (Exception unreadable) when (unreadable is FormatException or DecoderFallbackException)
        {
            return;
        }

        if (unmet.Length > 0)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"can't convert '{source.Path}' to a database on this machine")
                {
                    Facts = [error, .. unmet],
                    Outcome = Outcome.NotApplied,
                    Hints = ["add --extension NAME@VERSION=FILE, or run the file on the cluster with graft import"],
                }
            );
        }
    }

    /// <summary>Returns the <c>CREATE</c> statement that a statement is or inserts into the schema, or null.</summary>
    internal static byte[]? DefinitionIn(string sql) =>
        sql.Contains("CREATE", StringComparison.OrdinalIgnoreCase) && Encoding.UTF8.GetBytes(sql) is var bytes
            ? StatementInfo.Of(sql).Keyword == "CREATE"
                ? bytes
                : VirtualTableRow.Read(bytes)?.Sql
            : null;

    private static List<SchemaNeed> Find(Invocation run, IEnumerable<byte[]> definitions) =>
        SchemaNeeds.Find(definitions, need => BuiltInNames.Of(SqliteLibrary.Load(run.SqliteLibrary)).Has(need));
}
