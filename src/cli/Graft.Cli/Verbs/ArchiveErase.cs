using System.CommandLine;
using Graft.Archive;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary><c>graft archive erase</c>: deletes a dropped database from the archive.</summary>
internal static class ArchiveErase
{
    // The leader records a drop in the archive about a second after the drop.
    private const int PausesForMarker = 3;

    private static readonly string[] Elsewhere =
    [
        "backups, dumps, safety copies, and copies of the archive",
        "versions, soft-deleted objects and interrupted uploads that the storage retains",
        "the nodes' logs until they are compacted, and the disks of nodes that are down or were removed",
        "databases in any cluster that were copied or restored from it, or that it was restored from",
        "the archived log of the default database, which contains only its name",
    ];

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        Argument<string> url = ArchiveVerb.Url();
        var input = new ArchiveInput();
        var id = new DatabaseIdOption("The dropped database to erase. graft archive lists the IDs");
        var dryRun = new Option<bool>("--dry-run") { Description = "Show what would be erased, and change nothing" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation prompt" };
        var verb = new GraftVerb("erase", "Permanently delete a dropped database from the archive")
        {
            Arguments = { url },
            Options = { id, dryRun, yes },
            Examples = ["graft archive erase /backups/graft --database-id 4503603922337793"],
            Remarks =
            [
                "The command requires an ID, because a new database may have the same name. It",
                "contacts no node, and needs permission to write and delete objects. If the",
                "command is interrupted, run it again. It lists the places that may still",
                "contain the data, such as backup files.",
            ],
        };
        input.AddTo(verb, isOfOne: false);
        verb.Options.Add(input.ClusterOption);
        return verbs.With(verb, async (run, cancellation) =>
        {
            using OpenArchive archive = input.Open(run, run.Typed.GetValue(url)!);
            return await ArchiveFailure.CatchAsync(archive, async () =>
            {
                // IDs are unique only within a cluster, and a name must not choose between clusters.
                ClusterId cluster = (await input.FindClusterAsync(run, archive, cancellation, usesName: false)).Cluster;
                var catalog = new ArchivedDatabases(archive, cluster);
                ArchivedDatabase database = await FindAsync(run, archive, catalog, id.Read(run), cancellation);
                string label = await DescribeAsync(catalog, database, cancellation);
                var location = new ArchiveLocation(archive.Store, cluster, archive.Keys);
                DatabaseEraser eraser = await DatabaseEraser.OpenAsync(location, database, cancellation);
                DatabaseEraser.Contents found = await eraser.FindAsync(cancellation);
                bool isDryRun = run.Typed.GetValue(dryRun);
                if (!isDryRun)
                {
                    await (run.Typed.GetValue(yes) ? Task.CompletedTask : ConfirmAsync(run, label, cancellation));
                    await EraseAsync(run, eraser, cancellation);
                }

                await run.Terminal.PrintAsync(
                    run.IsJson ? Json(cluster, database, found, isDryRun) : Describe(label, found, isDryRun)
                );
                return 0;
            });
        });
    }

    private static async Task<ArchivedDatabase> FindAsync(
        Invocation run,
        OpenArchive archive,
        ArchivedDatabases catalog,
        GroupId? id,
        CancellationToken cancellationToken
    )
    {
        ArchivedDatabase[] all = await catalog.ListAsync(null, cancellationToken);
        if (id is not { } group || run.DatabaseFlag is not null)
        {
            List<string> dropped = [];
            foreach (ArchivedDatabase each in all.Where(static each => each is { Drop: not null, IsErased: false }))
            {
                dropped.Add(await DescribeAsync(catalog, each, cancellationToken));
            }

            throw new FailureException(
                new Failure(FailureCode.Usage, "select the database with --database-id, not by name")
                {
                    Facts = dropped.Count > 0 ? [.. dropped] : ["the archive contains no dropped database"],
                }
            );
        }

        for (int pauses = 0; Find() is { Drop: null } && pauses < PausesForMarker; pauses++)
        {
            await Task.Delay(GroupSource.UploadPause, run.Terminal.Time, cancellationToken);
            all = await catalog.ListAsync(null, cancellationToken);
        }

        return Find() switch
        {
            null => throw new FailureException(
                new Failure(FailureCode.Refused, $"the archive contains no database with ID {group.Value}")
                {
                    Outcome = Outcome.NotApplied,
                    Hints = [$"to list the databases: graft archive {ShellWord.Of(archive.Url)}"],
                }
            ),
            { Drop: null } existing => throw new FailureException(
                new Failure(FailureCode.Refused, "only a dropped database can be erased")
                {
                    Facts =
                    [
                        "the archive records no drop of " + await DescribeAsync(catalog, existing, cancellationToken),
                    ],
                    Outcome = Outcome.NotApplied,
                    Hints = ["drop the database first, or run graft doctor if you have dropped it"],
                }
            ),
            { } dropped => dropped,
        };

        ArchivedDatabase? Find() => Array.Find(all, each => each.Group == group);
    }

    private static async Task<string> DescribeAsync(
        ArchivedDatabases catalog,
        ArchivedDatabase database,
        CancellationToken cancellationToken
    ) =>
        database.IsErased
            ? $"database ID {database.Group.Value}"
            : $"database {await catalog.LabelAsync(database, cancellationToken)} "
                + $"(--database-id {database.Group.Value}, {ArchivedDatabases.Describe(database)})";

    private static Task ConfirmAsync(Invocation run, string label, CancellationToken cancellationToken) =>
        ConfirmationPrompt.ConfirmWithWordAsync(
            run,
            $"This permanently deletes all restore points of {label}. Type erase to confirm",
            "erase",
            new Failure(FailureCode.Refused, "erasing the database was not confirmed")
            {
                Facts = ["to confirm without a prompt, add --yes"],
                Outcome = Outcome.NotApplied,
            },
            cancellationToken
        );

    private static async Task EraseAsync(Invocation run, DatabaseEraser eraser, CancellationToken cancellationToken)
    {
        const string Unfinished = "the database may not be completely erased";
        const string Repeat = "run this command again to finish";
        DatabaseEraser.Contents left;
        try
        {
            await using (WaitNotice.Begin(run, "erasing the database"))
            {
                left = await eraser.RunAsync(run.Terminal.Time, cancellationToken);
            }
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(
                new Failure(FailureCode.Interrupted, $"interrupted; {Unfinished}") { Hints = [Repeat] }
            );
        }
        catch (ArchiveException failure)
        {
            throw Incomplete([failure], []);
        }

        if (!left.IsEmpty)
        {
            IEnumerable<string> names = left
                .Objects.Select(static each => each.Name)
                .Concat(left.Tails.Select(static tail => $"{tail}"));
            throw Incomplete(left.Unreadable, names.Select(static name => $"{name} is still in the archive"));
        }

        static FailureException Incomplete(IReadOnlyList<ArchiveException> errors, IEnumerable<string> remaining) =>
            new(
                new Failure(FailureCode.Incomplete, Unfinished)
                {
                    Facts = [.. errors.Select(static each => each.Message.TrimEnd('.')).Concat(remaining).Take(10)],
                    Hints = [.. errors.SelectMany(ArchiveFailure.HintsFor).Distinct(StringComparer.Ordinal), Repeat],
                }
            );
    }

    private static string Describe(string label, DatabaseEraser.Contents found, bool isDryRun) =>
        $"{(isDryRun ? "plan: erase" : "erased")} {label}\n"
        + $"  {Words.Count(found.Objects.Count, "object")} ({Words.Bytes(BytesOf(found))}), and its writes in "
        + $"{Words.Count(found.Tails.Count, "shared object")}\n"
        + "the database can remain in:\n"
        + string.Concat(Elsewhere.Select(static place => $"  {place}\n"))
        + (isDryRun ? "nothing was changed\n" : "");

    private static long BytesOf(DatabaseEraser.Contents found) => found.Objects.Sum(static each => each.Bytes);

    private static string Json(
        ClusterId cluster,
        ArchivedDatabase database,
        DatabaseEraser.Contents found,
        bool isDryRun
    ) => JsonText.OfKind(isDryRun ? "ErasePlan" : "DatabaseErased", json =>
        {
            json.WriteString("cluster", cluster.ToString());
            json.WriteString("databaseId", $"{database.Group.Value}");
            json.WriteNumber("objects", found.Objects.Count);
            json.WriteNumber("bytes", BytesOf(found));
            json.WriteNumber("sharedObjects", found.Tails.Count);
            json.WriteStartArray("mayRemainIn");
            Array.ForEach(Elsewhere, json.WriteStringValue);
            json.WriteEndArray();
        });
}
