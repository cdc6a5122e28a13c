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
            Description = "The entry at which all nodes have stopped; graft doctor says it",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Show what would be lost, and change nothing" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Don't ask before the change" };
        var verb = new GraftVerb("skip", "Leave out a write that stops every node")
        {
            Arguments = { index },
            Options = { dryRun, yes },
            Examples = ["graft log skip 4217 --dry-run", "graft log skip 4217"],
            Remarks =
            [
                "This is only possible for the entry at which the leader has stopped, because it",
                "crashes there again and again, or because the state machine throws. All nodes go",
                "on without the write, and its sender is told that it had no effect.",
                "Step by step: graft help crash-loop.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            LogIndex which = EntryNumber.Read(run.Typed.GetValue(index), "skip")!.Value;
            LogRow? entry = await FindAsync(run, which, cancellation);
            if (run.Typed.GetValue(dryRun))
            {
                await run.Terminal.Out.WriteAsync(entry?.Whole(run.IsJson) ?? Unseen(which));
                run.Inform("this would be lost; nothing was changed");
                return 0;
            }

            await ConfirmAsync(
                run,
                entry?.Whole(isJson: false) ?? Unseen(which),
                run.Typed.GetValue(yes),
                cancellation
            );
            LogIndex at = await connection.CallAsync(
                CallKind.Write,
                (client, cancel) => client.SkipAsync(which, default, cancel),
                cancellation
            );
            await run.Terminal.Out.WriteAsync(run.IsJson ? JsonText.OfKind("EntrySkipped", json =>
                    {
                        json.WriteNumber("entry", which.Value);
                        json.WriteNumber("index", at.Value);
                    }) : $"all nodes go on without entry {Words.Number(which.Value)}; committed at index {Words.Number(at.Value)}\n");
            return 0;
        });
    }

    // Returns null for an embedded node, which has no HTTP API to serve its log.
    private static async Task<LogRow?> FindAsync(Invocation run, LogIndex which, CancellationToken cancellation)
    {
        try
        {
            return await PeerLog.FindAsync(run, which, cancellation);
        }
        catch (FailureException unseen) when (unseen.Failure.Code is FailureCode.Error or FailureCode.Unreachable)
        {
            return null;
        }
    }

    private static string Unseen(LogIndex which) =>
        $"entry {Words.Number(which.Value)}, which this node can't show; on its machine: graft log show DIRECTORY {which.Value}\n";

    private static async Task ConfirmAsync(Invocation run, string entry, bool isGiven, CancellationToken cancellation)
    {
        if (isGiven)
        {
            return;
        }

        await ConfirmationPrompt.ConfirmAsync(
            run,
            $"{entry}Go on without it?",
            new Failure(FailureCode.Refused, "losing a write needs confirmation")
            {
                Outcome = Outcome.NotApplied,
                Hints = ["add --dry-run to see the plan, or --yes to carry it out"],
            },
            cancellation
        );
    }
}
