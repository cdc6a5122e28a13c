namespace Graft.Sqlite;

/// <summary>Changes the extensions that a database has enabled. Runs on the leader's executor.</summary>
internal static class ExtensionChange
{
    /// <summary>Applies the change in the open transaction. The connection must be closed afterwards.</summary>
    /// <returns>The reason for rejecting the change; null if it was applied.</returns>
    /// <exception cref="SqliteException">An error local to this node.</exception>
    internal static string? Apply(WriterSession session, ExtensionList list)
    {
        SqliteConnection connection = session.Connection;
        (ExtensionSet before, ExtensionSet next) = (connection.Extensions, connection.Extensions.With(list));
        if (list.MissingFrom(next.Available) is [var missing, ..])
        {
            return $"the leader lacks {missing}; start every node with --extension {missing}=FILE first";
        }

        var names = new HashSet<string>(StringComparer.Ordinal);
        if (next.Active.SelectMany(static each => each.Names).FirstOrDefault(name => !names.Add(name)) is { } shared)
        {
            return $"two of the extensions define {shared}; enable only one of them";
        }

        List<SchemaNeed> needs = BuiltInNames.FindOtherNeeds(connection);
        if (needs.FindAll(need => need.IsMetBy(before) && !need.IsMetBy(next)) is [_, ..] lost)
        {
            return "an extension can't be removed while the schema uses it; first drop or change "
                + string.Join(", ", lost.Select(static need => $"the {need.Type} {need.Owner} ({need.Name})"));
        }

        next.AddTo(connection);
        LoadedExtension[] added = [.. next.Active.Except(before.Active)];
        string? error = Reindex(
            connection,
            needs.Where(need => Array.Exists(added, each => each.Names.Contains(need.Name)))
        );
        if (error is null)
        {
            session.SetSetting(ExtensionList.Key, list.ToString());
        }

        return error;
    }

    // Another version may compute other values. Tables are included for the indexes on their generated columns.
    private static string? Reindex(SqliteConnection connection, IEnumerable<SchemaNeed> changed)
    {
        IEnumerable<string> owners = changed
            .Where(static need => need is { Type: "table" or "index", Kind: SchemaNeed.Function })
            .Select(static need => need.Owner);
        connection.Execute("SAVEPOINT graft_extensions");
        foreach (string owner in owners.Distinct(StringComparer.Ordinal))
        {
            try
            {
                connection.Execute($"REINDEX main.{TableShape.Quoted(owner)}");
            }
            catch (SqliteException failure) when (ErrorClass.IsResult(failure.Code, fileFailed: false))
            {
                connection.Execute("ROLLBACK TO graft_extensions; RELEASE graft_extensions");
                return $"{owner} can't be reindexed with the new version: {failure.Message}; correct the rows first";
            }
        }

        connection.Execute("RELEASE graft_extensions");
        return null;
    }
}
