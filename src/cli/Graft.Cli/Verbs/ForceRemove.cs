using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Graft.Consensus;
using Graft.Run;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>
/// <c>graft member force-remove</c>: manual recovery from quorum loss, run on stopped nodes
/// (docs/operations/quorum-loss.md).
/// </summary>
internal static class ForceRemove
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var lost = new Argument<string[]>("lost")
        {
            Description = "The IDs of all members that are permanently lost",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var data = new Option<string[]>("--data")
        {
            Description = "Data directory of a stopped surviving node; may be repeated",
            HelpName = "dir",
        };
        var loss = new Option<bool>("--accept-loss")
        {
            Description =
                "Continue even if the survivor with the most recent data is known to lack some acknowledged writes",
        };
        var url = new Option<string?>("--archive")
        {
            Description =
                $"The archive to check for writes that the survivors lack (or {SettingCatalog.Archive.Variable})",
            HelpName = "url",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan without making changes" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation prompt" };
        var verb = new GraftVerb("force-remove", "Recover from quorum loss (run on stopped nodes)")
        {
            Arguments = { lost },
            Options = { data, loss, dryRun, yes, url },
            Examples =
            [
                "graft member force-remove --data ./n2 --dry-run",
                "graft member force-remove n17 n18 --data ./n2",
            ],
            Remarks =
            [
                "Use this command only if a majority of the voters have permanently lost their",
                "disks. Pass the data directory of each surviving node to --data. The survivor",
                "with the most recent data becomes the only voter, and the other survivors",
                "replicate from it. To reuse a node that you didn't pass to --data, delete its",
                "data and join it to the cluster again.",
                "For step-by-step instructions, run graft help recovery.",
            ],
        };
        var input = new ArchiveInput();
        input.AddTo(verb, isOfOne: false);
        return verbs.With(verb, async (run, cancellation) =>
        {
            string[] directories = run.Typed.GetValue(data) ?? [];
            if (directories.Length == 0)
            {
                throw Failure.Usage(
                    "--data is required: specify the data directory of a surviving node",
                    "graft member force-remove --data DIR --dry-run"
                );
            }

            RecoveryPlan recovery = CatchRefusal(() => ClusterRecovery.Plan(directories.Select(Open)));
            ThrowIfMajority(recovery);
            RecoveryArchiveCheck? archive = await RecoveryArchiveCheck.RunAsync(
                run,
                input,
                run.Text(url, SettingCatalog.Archive),
                FindApplication(recovery, directories) ?? recovery.Sources[0],
                recovery.Sources,
                directories,
                cancellation
            );
            string? archiveLines = archive?.Describe(run.Terminal.Name);
            string plan = Describe(recovery, directories) + archiveLines;
            if (run.Typed.GetValue(dryRun))
            {
                await run.Terminal.PrintAsync(
                    run.IsJson
                        ? JsonText.OfKind("RecoveryPlan", json => WriteJson(json, recovery, directories, archive))
                        : $"{plan}nothing was changed; to apply this plan, run:\n  "
                            + $"{Command(run.Terminal.Name, recovery.LostMembers, directories)}\n"
                );
                return 0;
            }

            ThrowIfMismatch(run.Typed.GetValue(lost) ?? [], recovery, directories);
            await ConfirmAsync(run, plan, recovery.Sources[0].Cluster, run.Typed.GetValue(yes), cancellation);
            List<(int Disk, Action Write)> steps = CatchRefusal(() => recovery.ListSteps(run.Typed.GetValue(loss)));
            for (int i = 0; i < steps.Count; i++)
            {
                Write(directories[steps[i].Disk], hasBegun: i > 0, steps[i].Write);
            }

            RecoveryPlan.Copy voter = recovery.Groups[0].Source;
            await run.Terminal.PrintAsync(
                run.IsJson
                    ? JsonText.OfKind("Recovered", json => WriteJson(json, recovery, directories, archive))
                    : $"recovered: {recovery.LabelOf(voter.State.Node)} is the only voter, and will become the "
                        + $"leader when started\n{DescribeGroups(recovery, directories)}{archiveLines}"
                        + $"next: start the node in {directories[voter.Disk]} as "
                        + $"before{(directories.Length > 1 ? ", then the other survivors" : "")}\n      a lost node "
                        + "that comes back will be rejected: delete its data, and start it as a new node\n"
            );
            return 0;
        });
    }

    private static FileDisk Open(string directory) =>
        Directory.Exists(Path.Join(directory, "log"))
            ? new FileDisk(directory)
            : throw Failure.Usage($"'{directory}' is not a node's data directory: no log was found");

    // Only a refusal before the first write means that nothing was applied.
    private static void Write(string directory, bool hasBegun, Action step)
    {
        try
        {
            step();
        }
        catch (Exception exception) when (IsExpected(exception))
        {
            throw new FailureException(
                !hasBegun && exception is not (StorageFailedException or IOException)
                    ? Refused(exception)
                    : new Failure(FailureCode.Error, $"the recovery is incomplete: can't update '{directory}'")
                    {
                        Facts =
                        [
                            exception.Message.TrimEnd('.'),
                            hasBegun
                                ? "the recovery has already changed another survivor's directory"
                                : "the recovery may have been written to this directory",
                            "keep the nodes stopped, fix the cause, and run the same command again",
                        ],
                    }
            );
        }
    }

    private static void ThrowIfMajority(RecoveryPlan recovery)
    {
        if (!recovery.IsNeeded)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "no recovery is needed: the surviving nodes form a quorum")
                {
                    Facts =
                    [
                        "start the surviving nodes, and they will elect a leader",
                        "then remove the lost nodes with graft member remove",
                        .. DescribeLostGroups(recovery),
                    ],
                    Outcome = Outcome.NotApplied,
                }
            );
        }
    }

    private static void ThrowIfMismatch(string[] named, RecoveryPlan recovery, string[] directories)
    {
        ImmutableArray<NodeId> lostIds = recovery.LostMembers;
        string[] missing = [.. lostIds.Select(static id => id.ToString()).Except(named, StringComparer.Ordinal)];
        string[] unknown = [.. named.Except(lostIds.Select(static id => id.ToString()), StringComparer.Ordinal)];
        if (recovery.IsResumed)
        {
            // The interrupted run has already removed some of the lost members.
            unknown = Array.FindAll(unknown, id =>
                !id.StartsWith('n') || recovery.Groups[0].Ranked.Any(each => $"{each.State.Node}" == id)
            );
        }

        if (missing.Length + unknown.Length > 0)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the specified IDs don't match the lost members")
                {
                    Facts =
                    [
                        .. missing.Select(static id =>
                            $"{id} is a member, but was neither listed as lost nor specified with --data"
                        ),
                        .. unknown.Select(static id =>
                            $"{id} is "
                            + (
                                id.StartsWith('n')
                                    ? "either a survivor or not a member"
                                    : "not a node ID; use --dry-run to list the IDs"
                            )
                        ),
                    ],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"{Command("graft", lostIds, directories)} --dry-run"],
                }
            );
        }
    }

    private static async Task ConfirmAsync(
        Invocation run,
        string plan,
        ClusterId cluster,
        bool isConfirmed,
        CancellationToken cancellation
    )
    {
        if (isConfirmed)
        {
            return;
        }

        await ConfirmationPrompt.ConfirmWithWordAsync(
            run,
            $"{plan}Type the cluster ID to continue [{cluster}]",
            cluster.ToString(),
            new Failure(FailureCode.Refused, "recovery requires confirmation")
            {
                Facts = ["if a lost member is still running, recovery can cause a split brain (two separate clusters)"],
                Outcome = Outcome.NotApplied,
                Hints = ["add --dry-run to see the plan, or --yes to confirm"],
            },
            cancellation
        );
    }

    private static string Command(string name, ImmutableArray<NodeId> lostIds, string[] directories) =>
        $"{name} member force-remove "
        + $"{string.Join(' ', lostIds)}{string.Concat(directories.Select(static each => $" --data {each}"))}";

    private static string Describe(RecoveryPlan recovery, string[] directories)
    {
        RecoveryPlan.Copy[] survivors = recovery.Groups[0].Ranked;
        SurvivorState best = survivors[0].State;
        var text = new StringBuilder(
            $"plan: make {recovery.LabelOf(best.Node)} the only voter of cluster {best.Cluster}\n"
        );
        text.Append(
            TextTable.Of(
                ["  survivor", "directory", ">last entry", ">term", ">known committed"],
                survivors.Select(each =>
                    (IReadOnlyList<string>)
                        [
                            $"  {recovery.LabelOf(each.State.Node)}",
                            directories[each.Disk],
                            Words.Number(each.State.Last.Index.Value),
                            each.State.Last.Term.Value.ToString(CultureInfo.InvariantCulture),
                            Words.Number(each.State.Commit.Value),
                        ]
                )
            )
        );
        foreach (RecoveryPlan.Copy each in survivors.Where(static each => each.State.WhyNot is not null))
        {
            text.Append($"  note: {recovery.LabelOf(each.State.Node)}: {each.State.WhyNot}\n");
        }

        text.Append(DescribeGroups(recovery, directories));
        IEnumerable<string> lost = recovery.LostMembers.Select(recovery.LabelOf).Order(StringComparer.Ordinal);
        text.Append($"  lost: {string.Join(", ", lost.DefaultIfEmpty("none"))}\n");
        text.Append("  any writes that only the lost members had will be lost\n");
        return text.ToString();
    }

    private static SurvivorState? FindApplication(RecoveryPlan recovery, string[] directories) =>
        recovery.Sources is [_, var pages]
        && pages.Group == ProgramNode.Pages
        && directories.Any(static each => Directory.Exists(ProgramNode.PagesIn(each)))
            ? pages
            : null;

    private static string DescribeGroups(RecoveryPlan recovery, string[] directories)
    {
        List<string> lines = [];
        if (FindApplication(recovery, directories) is { } pages)
        {
            lines.Add(
                $"the application's databases are recovered from {recovery.LabelOf(pages.Node)}: last entry "
                    + $"{Words.Number(pages.Last.Index.Value)}, term {Words.Number(pages.Last.Term.Value)}"
            );
        }
        else
        {
            lines.AddRange(
                from source in recovery.Sources.Skip(1)
                group source.Group by source.Node into groups
                select $"{Name(recovery, [.. groups])}: recovered from {recovery.LabelOf(groups.Key)}"
            );
        }

        lines.AddRange(
            from source in recovery.Sources.Skip(1)
            where source.WhyNot is not null
            group source.Group by (source.Node, source.WhyNot) into groups
            select $"note: {recovery.LabelOf(groups.Key.Node)} in {Name(recovery, [.. groups])}: {groups.Key.WhyNot}"
        );
        lines.AddRange(
            from each in recovery.Groups
            from copy in each.Members.Except(each.Followers)
            group each.Id by copy.State.Node into groups
            select $"note: {recovery.LabelOf(groups.Key)} is ahead in {Name(recovery, [.. groups])} and "
                + "can't rejoin: replace it with a new node"
        );
        if (!recovery.UnregisteredGroups.IsEmpty)
        {
            lines.Add(
                $"note: the creation of {MemberText.Groups(recovery.UnregisteredGroups)} was lost, "
                    + "but the data is kept"
            );
        }

        lines.AddRange(recovery.Warnings.Select(static warning => $"warning: {warning}"));
        return string.Concat(lines.Concat(DescribeLostGroups(recovery)).Select(static line => $"  {line}\n"));
    }

    private static string Name(RecoveryPlan recovery, IReadOnlyCollection<GroupId> groups) =>
        MemberText.Groups(groups, id => recovery.Names.Find(id)?.Name);

    private static string[] DescribeLostGroups(RecoveryPlan recovery) =>
        recovery.LostGroups.IsEmpty
            ? []
            :
            [
                $"{Name(recovery, recovery.LostGroups)} can't be recovered: no survivor has the data",
                .. recovery
                    .LostGroups.Where(GroupNames.IsAssigned)
                    .Select(static id =>
                        $"before you restore it, run: graft database drop --database-id {id.Value} --force"
                    ),
            ];

    private static void WriteJson(
        Utf8JsonWriter json,
        RecoveryPlan recovery,
        string[] directories,
        RecoveryArchiveCheck? archive
    )
    {
        RecoveryPlan.Copy[] survivors = recovery.Groups[0].Ranked;
        json.WriteString("cluster", survivors[0].State.Cluster.ToString());
        json.WriteString("voter", survivors[0].State.Node.ToString());
        json.WriteStartArray("survivors");
        foreach (RecoveryPlan.Copy each in survivors)
        {
            json.WriteStartObject();
            json.WriteString("id", each.State.Node.ToString());
            json.WriteString("directory", directories[each.Disk]);
            json.WriteNumber("lastIndex", each.State.Last.Index.Value);
            json.WriteNumber("lastTerm", each.State.Last.Term.Value);
            json.WriteNumber("knownCommitted", each.State.Commit.Value);
            RecoverySpace space = recovery.Space.FirstOrDefault(row => row.Node == each.State.Node);
            json.WriteNumber("neededBytes", space.NeededBytes);
            json.WriteBoolean("lacksSpace", space.Warning is not null);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("groups");
        foreach (SurvivorState source in recovery.Sources)
        {
            json.WriteStartObject();
            json.WriteString("group", source.Group.ToString());
            json.WriteString("voter", source.Node.ToString());
            json.WriteNumber("lastIndex", source.Last.Index.Value);
            json.WriteNumber("lastTerm", source.Last.Term.Value);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        archive?.WriteJson(json);
        WriteIds(json, "lostGroups", recovery.LostGroups);
        WriteIds(json, "unregisteredGroups", recovery.UnregisteredGroups);
        WriteIds(json, "lost", recovery.LostMembers);
    }

    private static void WriteIds<T>(Utf8JsonWriter json, string name, ImmutableArray<T> ids)
        where T : struct
    {
        json.WriteStartArray(name);
        foreach (T id in ids)
        {
            json.WriteStringValue(id.ToString());
        }

        json.WriteEndArray();
    }

    private static T CatchRefusal<T>(Func<T> action)
    {
        try
        {
            return action();
        }
        catch (Exception exception) when (IsExpected(exception))
        {
            throw new FailureException(Refused(exception));
        }
    }

    private static bool IsExpected(Exception exception) =>
        exception
            is RecoveryRefusedException
                or StorageRefusedException
                or StorageFailedException
                or SnapshotException
                or InvalidDataException
                or DiskException
                or IOException;

    private static Failure Refused(Exception exception) =>
        new(FailureCode.Refused, "recovery was refused")
        {
            Facts = [exception.Message.TrimEnd('.')],
            Outcome = Outcome.NotApplied,
        };
}
