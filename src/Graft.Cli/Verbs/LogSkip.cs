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
        var verb = new GraftVerb("skip", "Skip a write that crashes or halts every node")
        {
            Arguments = { index },
            Options = { dryRun, yes },
            Examples = ["graft log skip 4217 --dry-run", "graft log skip 4217"],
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
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            LogIndex entryIndex = EntryNumber.Read(run.Typed.GetValue(index), "skip")!.Value;
            LogRow? entry = await FindAsync(run, entryIndex, cancellation);
            if (run.Typed.GetValue(dryRun))
            {
                await run.Terminal.Out.WriteAsync(entry?.Whole(run.IsJson) ?? DescribeUnavailable(entryIndex));
                run.Inform("this entry would be lost; nothing was changed");
                return 0;
            }

            await ConfirmAsync(
                run,
                entry?.Whole(isJson: false) ?? DescribeUnavailable(entryIndex),
                run.Typed.GetValue(yes),
                cancellation
            );
            LogIndex at = await connection.CallAsync(
                CallKind.Write,
                (client, cancel) => client.SkipAsync(entryIndex, default, cancel),
                cancellation
            );
            if (run.IsJson)
            {
                await run.Terminal.Out.WriteAsync(JsonText.OfKind("EntrySkipped", json =>
                    {
                        json.WriteNumber("entry", entryIndex.Value);
                        json.WriteNumber("index", at.Value);
                    }));
            }
            else
            {
                await run.Terminal.Out.WriteAsync(
                    $"all nodes will skip entry {Words.Number(entryIndex.Value)}; "
                        + $"committed at index {Words.Number(at.Value)}\n"
                );
            }

            return 0;
        });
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

    private static string DescribeUnavailable(LogIndex entryIndex) =>
        $"entry {Words.Number(entryIndex.Value)} can't be fetched from this node; "
        + $"to view the entry, run on the node's machine: graft log show DIRECTORY {entryIndex.Value}\n";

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
