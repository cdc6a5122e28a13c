namespace Graft.Sqlite;

/// <summary>The errors of a <see cref="ConnectionState"/>, which exists only under effects replication.</summary>
internal static class ConnectionErrors
{
    internal const string QueryOnly = "attempt to write a readonly database";

    internal const string InvalidDefinition = "a definition contains more than one statement";

    internal const string FunctionsNeedUpgrade =
        "a connection that defines functions can't write or use transactions until all nodes have been upgraded";

    private static readonly string Limit =
        $"a connection keeps at most {TemporaryImage.BytesMax >> 20} MiB of temporary objects after a commit";

    internal static string DefinitionsTooLarge =>
        $"the definitions of the temporary objects are too large, because {Limit}; drop some of them first";

    internal static string TooLarge(string table) =>
        $"the rows of the temporary table {table} would be lost, because {Limit}; drop the table first, in the same "
        + "request or transaction, or use a regular table";

    internal static string Discarded(string table) =>
        $"the rows of the temporary table {table} were discarded, because {Limit}; drop the table, and then create, "
        + "use and drop it in one transaction";

    internal static string OverwritesAfterDiscard(string table) =>
        $"stored rows can't be deleted or overwritten, since the temporary table {table} may have been their copy. "
        + $"Its rows were discarded, because {Limit}; drop the table first";

    internal static string UnusedTrigger(string trigger) =>
        $"the temporary trigger {trigger} would be lost unused, because a libSQL client may open a new stream for its "
        + "next call; create the trigger in the same batch or transaction as the statements that fire it. If the "
        + "stream stays open, run another statement on it first, such as SELECT 1";

    internal static string NotRestored(string error) =>
        $"the connection's temporary objects can't be recreated ({error}); open a new connection";
}
