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
        (ExtensionSet before, ExtensionSet next) = (connection.Extensions, connection.Extensions.WithStored(list));
        if (next.Missing is [var missing, ..])
        {
            return $"the leader lacks {missing}; start every node with --extension {missing}=FILE first";
        }

        BuiltInNames builtIn = BuiltInNames.Of(connection.Library);
        List<SchemaNeed> needs = SchemaNeeds.Find(connection, need =>
            builtIn.Has(need) && !DjangoFunctions.Has(need.Name)
        );
        string shared = session.Rules.FiltersExtensions && list.Labels.Count > 0 ? $"{next.FindSharedNames()}" : "";
        string? error = session.Rules.FiltersExtensions
            ? WhyNotShare(shared)
                ?? WhyNotDeclare(next)
                ?? WhyNotHide(needs, before, next)
                ?? WhyNotCall(connection, before, next)
                ?? WhyNotCollate(connection, before, next)
            : WhyNotWhole(next) ?? WhyNotHide(needs, before, next);
        if (error is not null)
        {
            return error;
        }

        next.AddTo(connection);
        error = Reindex(connection, needs.Where(need => next.ProviderOf(need.Name) != before.ProviderOf(need.Name)));
        if (error is not null)
        {
            return error;
        }

        session.SetSetting(ExtensionList.Key, list.ToString());
        if (shared.Length > 0)
        {
            session.SetSetting(SharedNames.RowName, shared);
        }
        else
        {
            session.DeleteSetting(SharedNames.RowName);
        }

        return null;
    }

    /// <summary>Stores the shared names at the upgrade to the first rule set that has them.</summary>
    /// <param name="connection">The database, or the copy that will replace it.</param>
    /// <param name="next">The new rule set.</param>
    internal static void Upgrade(SqliteConnection connection, SqlRules next)
    {
        if (next.FiltersExtensions && connection.Extensions.Enabled is { Labels.Count: > 0 } enabled)
        {
            using SqliteStatement write = connection.Prepare(
                $"INSERT OR IGNORE INTO _graft_setting(name, value) VALUES('{SharedNames.RowName}', ?1)"
            );
            write.BindText(1, NameText.Bytes($"{enabled.Shared}"));
            write.Run();
        }
    }

    // A member may still run release 0.5.0, or be rolled back to it.
    private static string? WhyNotWhole(ExtensionSet next) =>
        next.Active.FirstOrDefault(static each => !each.IsWhole) is { } partial
            ? $"parts of {partial.Label} must be excluded, which requires Graft 0.6.0 or later on all members"
        : next.FindSharedNames().Excluded.FirstOrDefault().Name is { } shared
            ? $"two of the extensions define {shared}; enable only one of them"
        : null;

    private static string? WhyNotShare(string shared) =>
        shared.Length > ExtensionList.LengthMax
            ? "the extensions define too many of the same names; enable only one of those that overlap"
            : null;

    private static string? WhyNotDeclare(ExtensionSet next) =>
        (
            from extension in next.Active
            from name in next.Enabled.DeclaredFor(extension.Label)
            where next.ProviderOf(name) != extension
            select $"{name} can't be declared, because "
                + (
                    extension.Unmarked.Contains(name) || extension.Names.Contains(name)
                        ? next.WhyNoFunction(name)
                        : extension.ExcludedFunctions.GetValueOrDefault(name, $"{extension.Label} has no such function")
                )
        ).FirstOrDefault();

    private static string? WhyNotHide(List<SchemaNeed> needs, ExtensionSet before, ExtensionSet next)
    {
        if (needs.FindAll(need => need.IsMetBy(before) && !need.IsMetBy(next)) is not [var first, ..] lost)
        {
            return null;
        }

        string users = string.Join(", ", lost.Select(static need => $"the {need.Type} {need.Owner} ({need.Name})"));
        return next.WhyNoFunction(first.Name) is { } reason
            ? $"the change would exclude {first.Name}, because {reason}. The schema uses it in {users}"
            : $"an extension can't be removed while the schema uses it; first drop or change {users}";
    }

    // SQLite reads a schema that calls an unknown function, but a table or index that misuses a known one makes the
    // whole database unreadable. This connection wouldn't notice, because it has read the schema already.
    private static string? WhyNotCall(SqliteConnection connection, ExtensionSet before, ExtensionSet next)
    {
        foreach ((SchemaNeed need, int count) in SchemaNeeds.FindCalls(connection))
        {
            if (next.ProviderOf(need.Name) is not { } provider || provider == before.ProviderOf(need.Name))
            {
                continue;
            }

            bool isStored = need.Type is "table" or "index";
            FunctionOverload? old = OverloadOf(before.ProviderOf(need.Name), need.Name, count);
            FunctionOverload? chosen = OverloadOf(provider, need.Name, count);
            string? fault =
                chosen is null && (isStored || old is not null) ? $"doesn't accept {Words.Count(count, "argument")}"
                : isStored && chosen is { IsScalar: false } ? "is an aggregate function"
                // This connection keeps the old overload, and would rebuild the index with it.
                : isStored
                && old is not null
                && old.Arguments == count
                && (chosen!.Arguments, chosen.Encoding) != (count, old.Encoding)
                    ? "has another signature than before"
                : null;
            if (fault is not null)
            {
                return $"{need.Name} of {provider.Label} {fault}; first drop or change the {need.Type} {need.Owner}";
            }
        }

        return null;
    }

    // SQLite prefers an overload with the exact number of arguments (matchQuality in callback.c).
    private static FunctionOverload? OverloadOf(LoadedExtension? extension, string name, int count) =>
        extension
            ?.Overloads[name]
            .Where(each => each.Arguments == count || each.Arguments < 0)
            .MaxBy(static each => each.Arguments);

    // Only a whole extension can replace a built-in collation. The keys of tables and indexes depend on its order.
    private static string? WhyNotCollate(SqliteConnection connection, ExtensionSet before, ExtensionSet next)
    {
        HashSet<string> replaced =
        [
            with(StringComparer.Ordinal),
            .. before
                .Active.Except(next.Active)
                .Concat(next.Active.Except(before.Active))
                .Where(static each => each.IsWhole)
                .SelectMany(static each => each.Collations),
        ];
        return
            replaced.Count > 0
            && SchemaNeeds
                .Find(connection, need => need.Kind != SchemaNeed.Collation || !replaced.Contains(need.Name))
                .Find(static need => need.Type is "table" or "index")
                is { } user
            ? $"the change would redefine the collation {user.Name}; first drop or change the {user.Type} {user.Owner}"
            : null;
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
