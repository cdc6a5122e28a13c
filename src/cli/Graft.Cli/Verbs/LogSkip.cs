using System.CommandLine;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>
/// <c>graft log skip</c>: recovers from a write that crashes every node (docs/operations/crash-loop.md).
/// </summary>
internal static class LogSkip
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var index = new Argument<string>("index")
        {
            Description = "Index of the entry at which the nodes have halted, as reported by graft doctor",
        };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Show the entry that would be lost, without making changes",
        };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation prompt" };
        var groupOption = new GroupOption();
        var verb = new GraftVerb("skip", "Skip a write that crashes or halts every node")
        {
            Arguments = { index },
            Options = { groupOption, dryRun, yes },
            Examples = ["graft log skip 4217 --dry-run", "graft log skip 4217", "graft log skip 52 --group 101"],
            Remarks =
            [
                "You can skip only the log entry at which the leader has halted. A leader halts",
                "at an entry that repeatedly crashes the node or makes the state machine throw an",
                "exception. All nodes continue without the skipped write, and the client that",
                "sent the write is notified that the write was not applied. Under effects",
                "replication, the nodes also discard later writes that the leader executed on a",
                "state that included the skipped write.",
                "For step-by-step instructions, run graft help crash-loop.",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            LogIndex entryIndex = EntryNumber.Read(run.Typed.GetValue(index), "skip")!.Value;
            GroupId group = await FindGroupAsync(run, groupOption.Read(run), cancellation);
            bool isDefault = group == GraftNode.DefaultGroup;

            // The HTTP API serves only the logs of databases.
            LogRow? entry =
                isDefault || GroupNames.IsAssigned(group)
                    ? await FindAsync(run.ForGroup(group), entryIndex, cancellation)
                    : null;
            if (run.Typed.GetValue(dryRun))
            {
                await run.Terminal.PrintAsync(entry?.Whole(run.IsJson) ?? DescribeUnavailable(group, entryIndex));
                run.Inform("this entry would be lost; nothing was changed");
                return 0;
            }

            await ConfirmAsync(
                run,
                entry?.Whole(isJson: false) ?? DescribeUnavailable(group, entryIndex),
                run.Typed.GetValue(yes),
                cancellation
            );
            LogIndex at = await SkipAsync(run, group, entryIndex, cancellation);
            if (run.IsJson)
            {
                await run.Terminal.PrintAsync(JsonText.OfKind("EntrySkipped", json =>
                    {
                        json.WriteNumber("entry", entryIndex.Value);
                        json.WriteNumber("index", at.Value);
                        json.WriteString("group", group.ToString());
                    }));
            }
            else
            {
                await run.Terminal.PrintAsync(
                    $"all nodes will skip entry {Words.Number(entryIndex.Value)}{(isDefault ? "" : $" of {group}")}; "
                        + $"committed at index {Words.Number(at.Value)}\n"
                );
            }

            return 0;
        });
    }

    private static async Task<GroupId> FindGroupAsync(Invocation run, GroupId? typed, CancellationToken cancellation) =>
        typed
        ?? (
            run.Database is { } name
                ? (await DatabaseCalls.FindAsync(run, name, null, cancellation)).Id
                : GraftNode.DefaultGroup
        );

    private static async Task<LogIndex> SkipAsync(
        Invocation run,
        GroupId group,
        LogIndex entry,
        CancellationToken cancellation
    )
    {
        await using var connection = new Connection(run, group);
        try
        {
            return await connection.CallAsync(
                CallKind.Write,
                (client, cancel) => client.SkipAsync(entry, default, cancel),
                cancellation
            );
        }
        catch (FailureException failed) when (group != GraftNode.DefaultGroup && failed.Seen is not null)
        {
            // The usual diagnosis describes the default group.
            string fact = $"check that the nodes host {group}, and that a majority of them is running";
            throw new FailureException(
                failed.Failure with
                {
                    Message = $"no leader of {group} responded",
                    Facts = [fact],
                }
            );
        }
    }

    // Returns null if the log can't be fetched, for example from an embedded node, which has no HTTP API.
    private static async Task<LogRow?> FindAsync(Invocation run, LogIndex entryIndex, CancellationToken cancellation)
    {
        try
        {
            return await PeerLog.FindAsync(run, entryIndex, cancellation);
        }
        catch (FailureException exception) when (exception.Failure.Code is FailureCode.Error or FailureCode.Unreachable)
        {
            return null;
        }
    }

    private static string DescribeUnavailable(GroupId group, LogIndex entryIndex) =>
        $"entry {Words.Number(entryIndex.Value)} can't be fetched from this node; "
        + $"to view the entry, run on the node's machine: graft log show DIRECTORY {entryIndex.Value}"
        + $"{ApplyHaltedException.OptionFor(group)}\n";

    private static async Task ConfirmAsync(
        Invocation run,
        string entry,
        bool isConfirmed,
        CancellationToken cancellation
    )
    {
        if (isConfirmed)
        {
            return;
        }

        await ConfirmationPrompt.ConfirmAsync(
            run,
            $"{entry}Skip this entry?",
            new Failure(FailureCode.Refused, "skipping an entry discards a write and requires confirmation")
            {
                Outcome = Outcome.NotApplied,
                Hints = ["add --dry-run to see the plan, or --yes to confirm"],
            },
            cancellation
        );
    }
}
