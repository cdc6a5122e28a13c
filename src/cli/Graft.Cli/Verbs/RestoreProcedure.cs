namespace Graft.Cli;

/// <summary>The sequence of every restore into a cluster: read, plan, confirm, save, load and report.</summary>
internal static class RestoreProcedure
{
    internal static async Task RunAsync(
        Invocation run,
        RestoreRequest request,
        IRestoreSteps target,
        CancellationToken cancellation
    )
    {
        await using var connection = new Connection(run);
        using var scratch = new ScratchDirectory();
        RestoreScope scope = await target.ReadAsync(connection, scratch, cancellation);
        string? safety = ChooseSafetyCopy(request, scope);
        RestoreSpace space = await RestoreSpace.CheckAsync(
            run,
            connection,
            scope.Bytes,
            scope.ApplicationBytes,
            cancellation
        );
        string plan = target.DescribePlan(safety) + space.Describe() + scope.Report.Describe(isPlan: true);
        if (request.IsDryRun)
        {
            await run.Terminal.PrintAsync(
                run.IsJson ? target.ToJson(safety, space, index: null) : $"{plan}nothing was changed\n"
            );
            return;
        }

        if (!request.IsConfirmed && scope.Confirmation is { } refusal)
        {
            await ConfirmationPrompt.ConfirmWithWordAsync(
                run,
                $"{plan}Type 'replace' to continue",
                "replace",
                refusal with
                {
                    Outcome = Outcome.NotApplied,
                    Hints = ["add --dry-run to see the plan, or --yes to confirm"],
                },
                cancellation
            );
        }

        if (safety is not null)
        {
            run.Inform($"safety copy: {safety}  {await target.SaveAsync(connection, safety, cancellation)}");
        }

        ulong index = await target.LoadAsync(connection, cancellation);
        await run.Terminal.PrintAsync(
            run.IsJson
                ? target.ToJson(safety, space: null, index)
                : target.DescribeResult(index)
                    + scope.Report.Describe(isPlan: false, run.IsQuiet)
                    + (safety is null ? "" : DescribeUndo(run, request, target.DescribeUndo(safety)))
        );
    }

    private static string DescribeUndo(Invocation run, RestoreRequest request, string arguments)
    {
        string key = run.Typed.GetValue(EncryptionFlags.Key) is { } path ? $" --archive-key {ShellWord.Of(path)}" : "";
        string encryption = request.Encrypts ? key : "";
        return $"to undo: {run.Terminal.Name} restore {arguments}{encryption}{run.Seeds.CommandSuffix}\n";
    }

    private static string? ChooseSafetyCopy(RestoreRequest request, RestoreScope scope)
    {
        if (request.SkipsSafetyCopy || scope.SavedIndex is not { } index)
        {
            return null;
        }

        const string Advice = "use --safety-copy to choose another path; nothing was changed";
        string extension = (scope.SavesTree ? "" : ".db") + (request.Encrypts ? ".enc" : "");
        string path = request.SafetyCopy ?? SafetyCopy.DefaultPath(index, extension);
        if (scope.ApplicationBytes is not null)
        {
            TreeFiles.ThrowIfExists(path, Advice);
        }

        Backup.ThrowIfExists(path, replaces: false, Advice);
        return path;
    }
}
