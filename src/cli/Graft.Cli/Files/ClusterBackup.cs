using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft backup --all</c> for a SQL cluster: backs up the databases one after another.</summary>
internal static class ClusterBackup
{
    internal static async Task<int> RunAsync(Invocation run, string path, bool isStale, CancellationToken cancellation)
    {
        using var directory = new DatabaseDirectory(run, path);
        List<(Invocation Run, Backup Backup)> stored = [];
        List<string> omitted = [];
        var accounts = new AccountBackup(directory.IsEncrypted, isStale);
        List<string> withoutSettings = [];
        List<string> withoutAccounts = [];
        List<string> unverified = [];
        foreach (DatabaseInfo database in await DatabaseCalls.ListAsync(run, cancellation, isStale))
        {
            if (database.Phase == DatabasePhase.Unregistered)
            {
                directory.Expect($"{database.Id}", database.MaxBytes);
                omitted.Add($"a database has no name; back it up with --database-id {database.Id.Value}");
            }
            else if (database.IsCopying)
            {
                run.Inform($"omitting {database.Name}, which is an unfinished copy");
            }
            else if (database.Phase != DatabasePhase.Dropping)
            {
                await FetchAsync(database);
            }
        }

        await directory.CompleteAsync(run, cancellation);
        accounts.ReportOmission(run);
        run.Inform("a backup has no webhooks; an archive does (graft help continuous-backup)");

        // The default database comes last, because the health check reports the databases that its backup has left out.
        foreach ((Invocation selected, Backup backup) in stored.Where(static each => each.Backup.IsVerified).Reverse())
        {
            using var http = new NodeHttp(selected, [backup.Node]);
            await backup.Confirmation.SendAsync(selected, http);
        }

        string missing =
            omitted.Count > 0 ? Words.Count(omitted.Count, "database")
            : withoutSettings.Count > 0 ? $"the settings of {Words.Count(withoutSettings.Count, "database")}"
            : $"the accounts of {Words.Count(withoutAccounts.Count, "database")}";
        bool hasAll = omitted.Count == 0 && withoutSettings.Count == 0 && withoutAccounts.Count == 0;
        return hasAll && unverified.Count == 0
            ? 0
            : throw new FailureException(
                new Failure(
                    FailureCode.Incomplete,
                    hasAll ? "the backup was saved, but can't be verified" : $"the backup omits {missing}"
                )
                {
                    Facts = [.. omitted, .. withoutSettings, .. withoutAccounts, .. unverified],
                }
            );

        // One broken database must not leave the others without a backup.
        async Task FetchAsync(DatabaseInfo database)
        {
            Invocation selected = run.ForGroup(database.Id);
            try
            {
                await using var connection = new Connection(selected);
                Backup backup = await Backup.FetchAsync(
                    selected,
                    connection,
                    directory.PathOf(database.Name),
                    replaces: false,
                    isStale,
                    cancellation,
                    allowsRestoring: true,
                    isDraft: true
                );
                if (backup.IsRestoring)
                {
                    run.Warn($"the restore of {database.Name} is unfinished, so its backup may lack data");
                }

                try
                {
                    directory.AddSettings(
                        database.Name,
                        await QuerySettingsAsync(selected, connection, backup, cancellation)
                    );
                }
                catch (FailureException unread) when (unread.Failure.Code != FailureCode.Interrupted)
                {
                    if (await MayExistAsync(database))
                    {
                        withoutSettings.Add($"{database.Name} has its data, but no settings: {Describe(unread)}");
                    }
                }

                SavedDatabase origin = backup.Origin with { Name = database.Name };
                try
                {
                    origin = origin with
                    {
                        Accounts = await accounts.FetchAsync(selected, connection, backup.Node, cancellation),
                    };
                }
                catch (FailureException unread) when (unread.Failure.Code != FailureCode.Interrupted)
                {
                    if (await MayExistAsync(database))
                    {
                        withoutAccounts.Add($"{database.Name} has its data, but no accounts: {Describe(unread)}");
                    }
                }

                directory.Record(origin);
                directory.Add(database.Name, backup.Database, backup.Index);
                directory.Expect(database.Name, database.MaxBytes, backup.IsRestoring);
                stored.Add((selected, backup));
                if (!backup.IsVerified)
                {
                    unverified.Add(
                        $"{database.Name} isn't verified: {string.Join("; ", backup.Database.WhyUnverified)}"
                    );
                }
            }
            catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
            {
                if (await MayExistAsync(database))
                {
                    directory.Expect(database.Name, database.MaxBytes);
                    omitted.Add($"{database.Name}: {Describe(failed)}");
                }
            }
        }

        // An unreachable cluster must not discard a file that is already downloaded.
        async Task<bool> MayExistAsync(DatabaseInfo database)
        {
            try
            {
                return (await DatabaseCalls.ListAsync(run, cancellation, isStale)).Any(each =>
                    each.Id == database.Id && each.Phase != DatabasePhase.Dropping
                );
            }
            catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
            {
                return true;
            }
        }
    }

    private static string Describe(FailureException failed) =>
        string.Join("; ", failed.Failure.Facts.Prepend(failed.Failure.Message));

    // The node that made the copy has applied all changes of settings that precede the copy, and needs no quorum.
    private static async Task<string[]> QuerySettingsAsync(
        Invocation run,
        Connection connection,
        Backup backup,
        CancellationToken cancellation
    )
    {
        NodeReport report = await NodeReport.QueryAsync(run, backup.Node, run.Timeout, false, cancellation);
        try
        {
            byte[] query = SqlWire.Encode(
                new SqlQuery([new SqlStatement("PRAGMA foreign_keys")]) { TimeMax = run.Timeout }
            );
            QueryResult read = await connection.CallAsync(
                CallKind.Read,
                async (client, cancel) => await client.QueryAsync(query, ReadConsistency.Local, default, cancel),
                cancellation
            );
            return SavedSettings.Format(
                report.Vitals,
                SqlWire.DecodeAnswer(read.Answer).Results is [SqlRows rows] ? rows[0][0].Integer != 0 : null
            );
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            // A restore never changes foreign-keys. It uses the value only to warn about a difference.
            return SavedSettings.Format(report.Vitals, null);
        }
    }
}
