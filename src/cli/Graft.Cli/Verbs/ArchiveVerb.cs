using System.CommandLine;
using System.Text;
using System.Text.Json;
using Graft.Archive;
using Graft.Consensus;
using Graft.Run;

namespace Graft.Cli;

/// <summary>
/// <c>graft archive</c>: shows the contents of the directory or bucket that nodes archive their writes to.
/// </summary>
internal static class ArchiveVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        Argument<string> url = Url();
        var input = new ArchiveInput();
        var verb = new GraftVerb(
            "archive",
            "Inspect and use continuous backups (point-in-time recovery)",
            VerbGroup.Safety
        )
        {
            Arguments = { url },
            Examples = ["graft archive /backups/graft", "graft archive \"s3://acme/graft?region=eu-central-1\""],
            Remarks =
            [
                "Nodes started with --archive copy all writes to the archive. Without a",
                "subcommand, graft archive lists the time ranges (in UTC) that you can restore",
                "to. The command reads the archive directly, so no node needs to be running. The",
                "exit code is 8 if the archive has no restore point, or if a range of writes or",
                "the newest writes are missing. The exit code is also 8 if an object that a",
                "restore may need is corrupt.",
            ],
        };
        input.AddTo(verb, isOfOne: false);
        verb.Subcommands.Add(ArchiveErase.Build(verbs));
        verb.Subcommands.Add(ArchiveFind.Build(verbs));
        verb.Subcommands.Add(ArchiveSnapshot.Build(verbs));
        verb.Subcommands.Add(ArchiveUndo.Build(verbs));
        verb.Subcommands.Add(ArchiveVerify.Build(verbs));
        return verbs.With(verb, async (run, cancellation) =>
        {
            using OpenArchive archive = input.Open(run, run.Typed.GetValue(url)!);
            List<Part> parts = await ArchiveFailure.CatchAsync(archive, () =>
                ReadAsync(archive, run.Selection, run.Terminal.Time, cancellation)
            );
            await run.Terminal.PrintAsync(run.IsJson ? Json(archive, parts) : Describe(run, archive, parts));
            return parts.Exists(static part => part.HasGap) ? (int)FailureCode.Findings : 0;
        });
    }

    internal static Argument<string> Url() =>
        new("url")
        {
            Description =
                "The archive directory, s3://BUCKET/PREFIX?region=REGION or azure://ACCOUNT/CONTAINER/PREFIX, as "
                + "passed to graft start --archive",
        };

    private static async Task<List<Part>> ReadAsync(
        OpenArchive archive,
        DatabaseChoice choice,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        var parts = new List<Part>();
        foreach (ClusterId cluster in await archive.ListAsync(cancellation))
        {
            var catalog = new ArchivedDatabases(archive, cluster);
            Inventory found = await catalog.ReadInventoryAsync(cancellation);
            bool hasProgram =
                found.Histories.Any(static each => each.Group == ProgramNode.Pages)
                || found.Heartbeats.Any(static each => each.Group == ProgramNode.Pages);
            GroupId main = hasProgram ? ProgramNode.Pages : GraftNode.DefaultGroup;
            var part = new Part(cluster, found, []);
            foreach (ArchivedDatabase each in await catalog.ListAsync(choice.Text, cancellation))
            {
                if (each.IsErased)
                {
                    part.Erased.Add(each.Group);
                }
                else
                {
                    part.Databases[each.Group] = (await catalog.LabelAsync(each, cancellation), each);
                }
            }

            IEnumerable<GroupId> groups =
                hasProgram ? [main]
                : choice.Text is null
                    ? found.Histories.Select(static each => each.Group).Prepend(main).Union(part.Databases.Keys)
                : choice.Name is null ? [main]
                : part.Databases.Keys;
            foreach (GroupId group in groups.Except(part.Erased))
            {
                GroupSource source = catalog.SourceOf(group, part.Databases.GetValueOrDefault(group).Markers);
                await AddAsync(
                    part,
                    archive,
                    source with
                    {
                        UploadClock = time,
                        NeedsWholeLog = true,
                    },
                    time,
                    cancellation
                );
            }

            parts.AddRange(groups.Any() ? [part] : []);
        }

        return parts.Count > 0
            ? parts
            : throw new FailureException(new(FailureCode.Refused, $"the archive contains no database '{choice.Text}'"));
    }

    private static async Task AddAsync(
        Part part,
        OpenArchive archive,
        GroupSource source,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        var listing = GroupListing.Of(part.Found, source.Group);
        ArchiveException? later = listing.FindLaterWrites(time.GetUtcNow());
        if (
            part.Found.Locked is { } locked
            && ((later is not null && source.DroppedAt is null) || locked.Mismatch == KeyMismatch.NoKeys)
        )
        {
            throw locked;
        }

        // Rule out an upload in progress, as a restore does.
        if (later is not null || part.Found.HasLostTails || source.MayAwaitUpload(listing))
        {
            listing = await source.ReadAsync(cancellation);
            later = listing.FindLaterWrites(time.GetUtcNow());
        }

        if (part.Databases.TryGetValue(source.Group, out (string Label, ArchivedDatabase Markers) named))
        {
            bool isDue =
                named.Markers.Drop is null && time.GetUtcNow() - named.Markers.CreatedAt > ArchiveHealth.GracePeriod;
            later ??=
                isDue && !listing.Histories.Any(static each => each.Restorable.Count > 0)
                    ? new ArchiveException(ArchiveError.NotFound, "It has no restore point.")
                    : null;
            later = later is null
                ? null
                : new(later.Error, $"Database {named.Label}: {later.Message}") { Object = later.Object };
        }

        part.LaterWrites ??= later;
        EpochTimeline timeline = await EpochTimeline.ReadAsync(source, listing, time.GetUtcNow(), cancellation);
        foreach (GroupHistory history in listing.Histories.Reverse())
        {
            part.Groups.Add((history, await RestorePointRange.ReadAsync(archive, history, timeline, cancellation)));
        }
    }

    private static string Describe(Invocation run, OpenArchive archive, List<Part> parts)
    {
        bool hasNames = parts.Exists(static part => part.Databases.Count > 0);
        string table = run.Shape.Of(
            [
                "cluster",
                "+group",
                "+epoch",
                "moments",
                "from",
                "to",
                ">first entry",
                ">last entry",
                .. hasNames ? (string[])["database"] : [],
            ],
            from part in parts
            from cells in part.Rows(hasNames)
            select cells
        );
        if (run.Shape.IsCsv)
        {
            return table;
        }

        long bytes = parts.Sum(static part => part.Found.Bytes);
        var text = new StringBuilder($"{archive.Store.Location}: {Words.Bytes(bytes)}\n");
        text.Append(table);
        foreach (string note in parts.SelectMany(static part => part.Notes()))
        {
            text.Append(note).Append('\n');
        }

        return text.ToString();
    }

    private static string Json(OpenArchive archive, List<Part> parts) => JsonText.OfKind("Archive", json =>
        {
            json.WriteString("place", archive.Store.Location);
            json.WriteNumber("bytes", parts.Sum(static part => part.Found.Bytes));
            json.WriteStartArray("clusters");
            parts.ForEach(part => part.Write(json));
            json.WriteEndArray();
        });

    /// <summary>One cluster's part of the archive.</summary>
    private sealed record Part(
        ClusterId Cluster,
        Inventory Found,
        List<(GroupHistory History, IReadOnlyList<RestorePointRange> Moments)> Groups
    )
    {
        internal ArchiveException? LaterWrites { get; set; }

        internal Dictionary<GroupId, (string Label, ArchivedDatabase Markers)> Databases { get; } = [];

        internal HashSet<GroupId> Erased { get; } = [];

        // A missing range before the first restore point is not a gap, because every archive starts somewhere.
        internal bool HasGap =>
            LaterWrites is not null
            || Found.Damaged.Any(MayPrecedeFirstPoint)
            || !Groups.Exists(static group => group.Moments.Any(static moments => moments.IsThere))
            || Groups.Exists(static group =>
                group.Moments.SkipWhile(static moments => !moments.IsThere).Any(static moments => !moments.IsThere)
            );

        internal IEnumerable<string> Notes()
        {
            foreach (
                (string label, ArchivedDatabase each) in Databases.Values.Where(static each =>
                    each.Markers.Drop is not null
                )
            )
            {
                yield return $"{label} (--database-id {each.Group.Value}): {ArchivedDatabases.Describe(each)}";
            }

            foreach (GroupId group in Erased.Intersect(Found.Histories.Select(static each => each.Group)))
            {
                yield return $"--database-id {group.Value} is only partly erased; run 'graft archive erase' again";
            }

            foreach (ArchiveException damaged in Found.Damaged.Where(each => each.Object != LaterWrites?.Object))
            {
                yield return damaged.Message;
            }

            if (LaterWrites is { } later)
            {
                yield return $"The newest writes can't be restored. {later.Message}";
            }

            if (LaterWrites is not null || Found.Damaged.Count > 0)
            {
                yield return HasGap
                    ? "Recover the missing or unreadable objects if you can. If the cluster is running, 'graft "
                        + "archive snapshot' makes its newest writes restorable."
                    : "No listed restore point needs these objects, which expire with the retention period.";
            }
        }

        internal IEnumerable<IReadOnlyList<string>> Rows(bool hasNames) =>
            from history in Groups
            from moments in history.Moments
            select (IReadOnlyList<string>)
                [
                    Cluster.ToString(),
                    history.History.Group.ToString(),
                    history.History.Epoch.ToString(),
                    moments.IsThere ? "all" : "MISSING",
                    moments.Since is { } since ? RestorePointText.Of(since) : "-",
                    moments.Until is { } until ? RestorePointText.Of(until) : "-",
                    Words.Number(moments.Entries.First.Value),
                    Words.Number(moments.Entries.Last.Value),
                    .. hasNames ? (string[])[LabelOf(history.History.Group)] : [],
                ];

        internal void Write(Utf8JsonWriter json)
        {
            json.WriteStartObject();
            json.WriteString("cluster", Cluster.ToString());
            json.WriteNumber("bytes", Found.Bytes);
            json.WriteStartArray("groups");
            foreach ((GroupHistory history, IReadOnlyList<RestorePointRange> all) in Groups)
            {
                json.WriteStartObject();
                json.WriteString("group", history.Group.ToString());
                if (Databases.GetValueOrDefault(history.Group) is ({ } label, { } markers))
                {
                    json.WriteString("database", label);
                    json.WriteString("databaseId", $"{history.Group.Value}");
                    json.WriteString("created", RestorePointText.ForScripts(markers.CreatedAt));
                    json.WriteString(
                        "dropped",
                        markers.Drop is { } drop ? RestorePointText.ForScripts(drop.Time) : null
                    );
                }

                json.WriteNumber("epoch", history.Epoch.Number);
                WriteMoments(json, "restorable", all.Where(static moments => moments.IsThere));
                WriteMoments(json, "missing", all.Where(static moments => !moments.IsThere));
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteStartArray("damaged");
            foreach (ArchiveException damaged in Found.Damaged)
            {
                json.WriteStringValue(damaged.Message);
            }

            json.WriteEndArray();
            json.WriteString("laterWrites", LaterWrites?.Message);
            json.WriteEndObject();
        }

        private string LabelOf(GroupId group) =>
            Databases.GetValueOrDefault(group) is ({ } label, { } markers)
                ? $"{label}{(markers.Drop is null ? "" : " (dropped)")}"
            : group == GraftNode.DefaultGroup ? Sqlite.DatabaseNames.Default
            : $"ID {group.Value}";

        // The loss of a later tail's entries shows as a gap or as LaterWrites.
        private bool MayPrecedeFirstPoint(ArchiveException damaged) =>
            ObjectName.Parse(damaged.Object ?? "") is not TailName tail
            || !Groups
                .SelectMany(static group => group.Moments)
                .Any(range =>
                    range.IsThere && (range.Entries.First.Value == 1 || tail.Time - range.Since > ClockCheck.Tolerance)
                );

        private static void WriteMoments(Utf8JsonWriter json, string name, IEnumerable<RestorePointRange> all)
        {
            json.WriteStartArray(name);
            foreach (RestorePointRange moments in all)
            {
                json.WriteStartObject();
                json.WriteNumber("first", moments.Entries.First.Value);
                json.WriteNumber("last", moments.Entries.Last.Value);
                json.WriteString("since", moments.Since is { } since ? RestorePointText.ForScripts(since) : null);
                json.WriteString("until", moments.Until is { } until ? RestorePointText.ForScripts(until) : null);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }
    }
}
