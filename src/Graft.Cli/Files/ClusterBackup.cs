using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft backup --all</c> for a SQL cluster: backs up the databases one after another.</summary>
internal static class ClusterBackup
{
    internal static async Task<int> RunAsync(Invocation run, string path, bool isStale, CancellationToken cancellation)
    {
        using var directory = new DatabaseDirectory(path);
        List<(Invocation Run, Backup Backup)> stored = [];
        List<string> omitted = [];
        foreach (DatabaseInfo database in await DatabaseCalls.ListAsync(run, cancellation, isStale))
        {
            if (database.Phase == DatabasePhase.Unregistered)
            {
                directory.Expect($"{database.Id}", database.MaxBytes);
                omitted.Add($"a database has no name; back it up with --database-id {database.Id.Value}");
            }
            else if (database.Phase != DatabasePhase.Dropping)
            {
                await FetchAsync(database);
            }
        }

        await directory.CompleteAsync(run);
        run.Inform("a backup has no accounts or settings; an archive does (graft help continuous-backup)");
        foreach ((Invocation selected, Backup backup) in stored)
        {
            using var http = new NodeHttp(selected, [backup.Node]);
            await backup.Confirmation.SendAsync(selected, http);
        }

        return omitted.Count == 0
            ? 0
            : throw new FailureException(
                new Failure(FailureCode.Incomplete, $"the backup omits {Words.Count(omitted.Count, "database")}")
                {
                    Facts = [.. omitted],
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
                    allowsRestoring: true
                );
                if (backup.IsRestoring)
                {
                    run.Warn($"the restore of {database.Name} is unfinished, so its backup may lack data");
                }

                directory.Add(database.Name, backup.Database, backup.Index);
                directory.Expect(database.Name, database.MaxBytes, backup.IsRestoring);
                stored.Add((selected, backup));
            }
            catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
            {
                if (
                    (await DatabaseCalls.ListAsync(run, cancellation, isStale)).Any(each =>
                        each.Id == database.Id && each.Phase != DatabasePhase.Dropping
                    )
                )
                {
                    directory.Expect(database.Name, database.MaxBytes);
                    omitted.Add(
                        $"{database.Name}: {string.Join("; ", failed.Failure.Facts.Prepend(failed.Failure.Message))}"
                    );
                }
            }
        }
    }
}
