using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Graft.Consensus;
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
            Description = "The ids of all members that are lost for good",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var data = new Option<string[]>("--data")
        {
            Description = "Data directory of a stopped node that is left; may be repeated",
            HelpName = "dir",
        };
        var loss = new Option<bool>("--accept-loss")
        {
            Description = "Go on even if a node that is left has lost writes that it had confirmed",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan, and change nothing" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Don't ask before the change" };
        var verb = new GraftVerb("force-remove", "Recover from a lost majority, on stopped nodes")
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
                "Use this only if the disks of a majority are lost for good. Of the nodes whose",
                "directories you name, the one with the most data becomes the only voter. The",
                "others you name follow it. Delete the data of all other nodes, and let them join",
                "again.",
                "Step by step: graft help recovery.",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            string[] directories = run.Typed.GetValue(data) ?? [];
            if (directories.Length == 0)
            {
                throw Failure.Usage(
                    "--data is needed: the data directory of a node that is left",
                    "graft member force-remove --data DIR --dry-run"
                );
            }

            var options = new RecoveryOptions
            {
                Groups = [GraftNode.DefaultGroup],
                AcceptsLoss = run.Typed.GetValue(loss),
            };
            Survivor[] survivors = Rank([.. directories.Select(Inspect)]);
            ThrowIfMajority(survivors);
            ImmutableArray<NodeId> gone =
            [
                .. survivors[0]
                    .State.Membership.Members.ToArray()
                    .Select(static member => member.Id)
                    .Where(id => !Array.Exists(survivors, each => each.State.Node == id)),
            ];
            string plan = Describe(survivors, gone);
            if (run.Typed.GetValue(dryRun))
            {
                await run.Terminal.Out.WriteAsync(
                    run.IsJson
                        ? JsonText.OfKind("RecoveryPlan", json => WriteJson(json, survivors, gone))
                        : $"{plan}nothing was changed; to do it:\n  {Command(run.Terminal.Name, gone, directories)}\n"
                );
                return 0;
            }

            ThrowIfMismatch(run.Typed.GetValue(lost) ?? [], gone, directories);
            await ConfirmAsync(run, plan, survivors[0].State.Cluster, run.Typed.GetValue(yes), cancellation);
            ImmutableArray<SurvivorState> recovered = CatchRefusal(() =>
                ClusterRecovery.Recover(
                    new FileDisk(survivors[0].Directory),
                    [.. survivors.Skip(1).Select(static each => each.State)],
                    options
                )
            );
            foreach (Survivor follower in survivors.Skip(1))
            {
                CatchRefusal(() => ClusterRecovery.Follow(new FileDisk(follower.Directory), recovered));
            }

            await run.Terminal.Out.WriteAsync(
                run.IsJson
                    ? JsonText.OfKind("Recovered", json => WriteJson(json, survivors, gone))
                    : $"recovered: {survivors[0].State.Node} is the only voter, and leads when it's started\nnext: start {survivors[0].Directory} as before{(survivors.Length > 1 ? ", then the others" : "")}\n      a lost node that comes back is refused: delete its data, and start it as a new node\n"
            );
            return 0;
        });
    }

    private static Survivor Inspect(string directory)
    {
        if (!Directory.Exists(Path.Join(directory, "log")))
        {
            throw Failure.Usage($"'{directory}' is no node's data directory: there is no log in it");
        }

        return
            CatchRefusal(() => ClusterRecovery.Inspect(new FileDisk(directory))) is var states
            && states.FirstOrDefault(static state => state.Group == GraftNode.DefaultGroup) is { } state
            ? new Survivor(directory, state)
            : throw new FailureException(new Failure(FailureCode.Refused, $"'{directory}' has no data of a cluster"));
    }

    // Nodes that can't be recovered from rank last, however much data they have.
    private static Survivor[] Rank(Survivor[] survivors) =>
        [
            .. survivors
                .OrderBy(static each => each.State.WhyNot is not null)
                .ThenByDescending(static each => each.State.Last.Term.Value)
                .ThenByDescending(static each => each.State.Last.Index.Value),
        ];

    private static void ThrowIfMajority(Survivor[] survivors)
    {
        Membership members = survivors[0].State.Membership;
        int voters = survivors.Count(each => members.IsVoter(each.State.Node) && each.State.WhyNot is null);
        if (voters >= members.Quorum.Incoming.Size)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "these survivors are a majority, and need no recovery")
                {
                    Facts =
                    [
                        "start them: they elect a leader by themselves",
                        "then take the lost ones out: graft member remove",
                    ],
                    Outcome = Outcome.NotApplied,
                }
            );
        }
    }

    private static void ThrowIfMismatch(string[] named, ImmutableArray<NodeId> gone, string[] directories)
    {
        string[] missing = [.. gone.Select(static id => id.ToString()).Except(named, StringComparer.Ordinal)];
        string[] unknown = [.. named.Except(gone.Select(static id => id.ToString()), StringComparer.Ordinal)];
        if (missing.Length + unknown.Length > 0)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the members that are named aren't those that would be lost")
                {
                    Facts =
                    [
                        .. missing.Select(static id =>
                            $"{id} is a member, and neither named as lost nor given by --data"
                        ),
                        .. unknown.Select(static id =>
                            $"{id} is {(id.StartsWith('n') ? "a survivor, or no member" : "no id; graft member force-remove --dry-run shows them")}"
                        ),
                    ],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"{Command("graft", gone, directories)} --dry-run"],
                }
            );
        }
    }

    private static async Task ConfirmAsync(
        Invocation run,
        string plan,
        ClusterId cluster,
        bool isGiven,
        CancellationToken cancellation
    )
    {
        if (isGiven)
        {
            return;
        }

        await ConfirmationPrompt.ConfirmWithWordAsync(
            run,
            $"{plan}Type the cluster's id to go on [{cluster}]",
            cluster.ToString(),
            new Failure(FailureCode.Refused, "a recovery needs confirmation")
            {
                Facts = ["if a lost member still runs somewhere, there may be two clusters afterwards"],
                Outcome = Outcome.NotApplied,
                Hints = ["add --dry-run to see the plan, or --yes to carry it out"],
            },
            cancellation
        );
    }

    private static string Command(string name, ImmutableArray<NodeId> gone, string[] directories) =>
        $"{name} member force-remove {string.Join(' ', gone)}{string.Concat(directories.Select(static each => $" --data {each}"))}";

    private static string Describe(Survivor[] survivors, ImmutableArray<NodeId> gone)
    {
        SurvivorState best = survivors[0].State;
        var text = new StringBuilder($"plan: {best.Node} goes on as the only voter of cluster {best.Cluster}\n");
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

        text.Append($"  lost: {(gone.IsEmpty ? "nobody" : string.Join(", ", gone))}\n");
        text.Append("  writes that only those had are lost, if there are any\n");
        return text.ToString();
    }

    private static void WriteJson(Utf8JsonWriter json, Survivor[] survivors, ImmutableArray<NodeId> gone)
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
        foreach (NodeId id in gone)
        {
            json.WriteStringValue(id.ToString());
        }

        json.WriteEndArray();
    }

    private static T CatchRefusal<T>(Func<T> ask)
    {
        try
        {
            return ask();
        }
        catch (Exception refused)
            when (refused
                    is RecoveryRefusedException
                        or StorageRefusedException
                        or StorageFailedException
                        or SnapshotException
                        or DiskException
            )
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the recovery was refused")
                {
                    Facts = [refused.Message.TrimEnd('.')],
                    Outcome = Outcome.NotApplied,
                }
            );
        }
    }

    private sealed record Survivor(string Directory, SurvivorState State);
}
