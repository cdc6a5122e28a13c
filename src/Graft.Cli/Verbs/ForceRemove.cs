using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Graft.Consensus;
using Graft.Programs;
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
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan without making changes" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation prompt" };
        var verb = new GraftVerb("force-remove", "Recover from quorum loss (run on stopped nodes)")
        {
            Arguments = { lost },
            Options = { data, loss, dryRun, yes },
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

            Survivor[] copies = [.. directories.SelectMany(Inspect)];
            Survivor[][] groups =
            [
                .. copies.GroupBy(static each => each.State.Group).Select(static group => Rank([.. group])),
            ];
            Survivor[] survivors = groups[0];
            ThrowIfMajority(groups);
            ImmutableArray<NodeId> lostIds =
            [
                .. groups
                    .SelectMany(static group => group[0].State.Membership.Members.ToArray())
                    .Select(static member => member.Id)
                    .Distinct()
                    .Where(id => !Array.Exists(survivors, each => each.State.Node == id)),
            ];
            string plan = Describe(groups, lostIds);
            if (run.Typed.GetValue(dryRun))
            {
                await run.Terminal.Out.WriteAsync(
                    run.IsJson
                        ? JsonText.OfKind("RecoveryPlan", json => WriteJson(json, survivors, lostIds))
                        : $"{plan}nothing was changed; to apply this plan, run:\n  "
                            + $"{Command(run.Terminal.Name, lostIds, directories)}\n"
                );
                return 0;
            }

            ThrowIfMismatch(run.Typed.GetValue(lost) ?? [], lostIds, directories);
            await ConfirmAsync(run, plan, survivors[0].State.Cluster, run.Typed.GetValue(yes), cancellation);
            Recover(groups, run.Typed.GetValue(loss));
            await run.Terminal.Out.WriteAsync(
                run.IsJson
                    ? JsonText.OfKind("Recovered", json => WriteJson(json, survivors, lostIds))
                    : $"recovered: {survivors[0].State.Node} is the only voter, and will become the leader when "
                        + $"started\nnext: start the node in {survivors[0].Directory} as "
                        + $"before{(survivors.Length > 1 ? ", then the other survivors" : "")}\n      a lost node "
                        + "that comes back will be rejected: delete its data, and start it as a new node\n"
            );
            return 0;
        });
    }

    // Returns the default group first. A graft run node keeps the application's databases in a second group.
    private static Survivor[] Inspect(string directory)
    {
        if (!Directory.Exists(Path.Join(directory, "log")))
        {
            throw Failure.Usage($"'{directory}' is not a node's data directory: no log was found");
        }

        bool hasPages = Directory.Exists(ProgramNode.PagesIn(directory));
        Survivor[] copies =
        [
            .. CatchRefusal(() => ClusterRecovery.Inspect(new FileDisk(directory)))
                .Where(state => state.Group == GraftNode.DefaultGroup || (hasPages && state.Group == ProgramNode.Pages))
                .OrderBy(static state => state.Group.Value)
                .Select(state => new Survivor(directory, state)),
        ];
        return copies is [var first, ..] && first.State.Group == GraftNode.DefaultGroup
            ? copies
            : throw new FailureException(new Failure(FailureCode.Refused, $"'{directory}' contains no cluster data"));
    }

    // Recovers each group from its most complete survivor, all in one epoch, and makes the other survivors follow.
    private static void Recover(Survivor[][] groups, bool acceptsLoss)
    {
        Survivor[] copies = [.. groups.SelectMany(static group => group)];
        var recovered = new List<SurvivorState>();
        foreach (
            IGrouping<string, Survivor> source in groups
                .Select(static group => group[0])
                .GroupBy(static best => best.Directory, StringComparer.Ordinal)
        )
        {
            var options = new RecoveryOptions
            {
                Groups = [.. source.Select(static best => best.State.Group)],
                AcceptsLoss = acceptsLoss,
                PartOf = recovered.Count > 0 ? recovered[0].Epoch : null,
            };
            SurvivorState[] others = [.. copies.Except(source).Select(static each => each.State)];
            recovered.AddRange(
                Write(source.Key, recovered.Count > 0, disk => ClusterRecovery.Recover(disk, others, options))
            );
        }

        foreach (
            IGrouping<string, Survivor> follower in groups
                .SelectMany(static group => group.Skip(1))
                .GroupBy(static each => each.Directory, StringComparer.Ordinal)
        )
        {
            SurvivorState[] leaders =
            [
                .. recovered.Where(leader => follower.Any(each => each.State.Group == leader.Group)),
            ];
            Write(follower.Key, hasBegun: true, disk => ClusterRecovery.Follow(disk, leaders));
        }
    }

    // Only a refusal before the first write means that nothing was applied.
    private static ImmutableArray<SurvivorState> Write(
        string directory,
        bool hasBegun,
        Func<IDisk, ImmutableArray<SurvivorState>> step
    )
    {
        try
        {
            return step(new FileDisk(directory));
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
                            "keep the nodes stopped, fix the cause, and run the recovery again, starting with "
                                + "--dry-run",
                        ],
                    }
            );
        }
    }

    // Sorts the most up-to-date node first. Nodes that are unfit for recovery rank last, however much data they have.
    private static Survivor[] Rank(Survivor[] survivors) =>
        [
            .. survivors
                .OrderBy(static each => each.State.WhyNot is not null)
                .ThenByDescending(static each => each.State.Last.Term.Value)
                .ThenByDescending(static each => each.State.Last.Index.Value),
        ];

    // A survivor in another epoch was left behind by an incomplete recovery, and would be rejected.
    private static bool HasQuorum(Survivor[] survivors)
    {
        SurvivorState best = survivors[0].State;
        int voters = survivors.Count(each => best.Membership.IsVoter(each.State.Node) && each.State.WhyNot is null);
        return voters >= best.Membership.Quorum.Incoming.Size
            && Array.TrueForAll(survivors, each => each.State.Epoch == best.Epoch);
    }

    private static void ThrowIfMajority(Survivor[][] groups)
    {
        if (Array.TrueForAll(groups, HasQuorum))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "no recovery is needed: the surviving nodes form a quorum")
                {
                    Facts =
                    [
                        "start the surviving nodes, and they will elect a leader",
                        "then remove the lost nodes with graft member remove",
                    ],
                    Outcome = Outcome.NotApplied,
                }
            );
        }
    }

    private static void ThrowIfMismatch(string[] named, ImmutableArray<NodeId> lostIds, string[] directories)
    {
        string[] missing = [.. lostIds.Select(static id => id.ToString()).Except(named, StringComparer.Ordinal)];
        string[] unknown = [.. named.Except(lostIds.Select(static id => id.ToString()), StringComparer.Ordinal)];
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

    private static string Describe(Survivor[][] groups, ImmutableArray<NodeId> lostIds)
    {
        Survivor[] survivors = groups[0];
        SurvivorState best = survivors[0].State;
        var text = new StringBuilder($"plan: make {best.Node} the only voter of cluster {best.Cluster}\n");
        text.Append(
            TextTable.Of(
                ["  survivor", "directory", ">last entry", ">term", ">known committed"],
                survivors.Select(static each =>
                    (IReadOnlyList<string>)
                        [
                            $"  {each.State.Node}",
                            each.Directory,
                            Words.Number(each.State.Last.Index.Value),
                            each.State.Last.Term.Value.ToString(CultureInfo.InvariantCulture),
                            Words.Number(each.State.Commit.Value),
                        ]
                )
            )
        );
        foreach (Survivor each in survivors.Where(static each => each.State.WhyNot is not null))
        {
            text.Append($"  note: {each.State.Node}: {each.State.WhyNot}\n");
        }

        if (groups is [_, [{ State: var pages }, ..]])
        {
            text.Append(
                $"  the application's databases are recovered from {pages.Node}: last entry "
                    + $"{Words.Number(pages.Last.Index.Value)}, term {Words.Number(pages.Last.Term.Value)}\n"
            );
        }

        text.Append($"  lost: {(lostIds.IsEmpty ? "none" : string.Join(", ", lostIds))}\n");
        text.Append("  any writes that only the lost members had will be lost\n");
        return text.ToString();
    }

    private static void WriteJson(Utf8JsonWriter json, Survivor[] survivors, ImmutableArray<NodeId> lostIds)
    {
        json.WriteString("cluster", survivors[0].State.Cluster.ToString());
        json.WriteString("voter", survivors[0].State.Node.ToString());
        json.WriteStartArray("survivors");
        foreach (Survivor each in survivors)
        {
            json.WriteStartObject();
            json.WriteString("id", each.State.Node.ToString());
            json.WriteString("directory", each.Directory);
            json.WriteNumber("lastIndex", each.State.Last.Index.Value);
            json.WriteNumber("lastTerm", each.State.Last.Term.Value);
            json.WriteNumber("knownCommitted", each.State.Commit.Value);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("lost");
        foreach (NodeId id in lostIds)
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
                or DiskException
                or IOException;

    private static Failure Refused(Exception exception) =>
        new(FailureCode.Refused, "recovery was refused")
        {
            Facts = [exception.Message.TrimEnd('.')],
            Outcome = Outcome.NotApplied,
        };

    private sealed record Survivor(string Directory, SurvivorState State);
}
