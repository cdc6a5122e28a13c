using System.Globalization;
using System.Text.Json;
using Graft.Network;
using Graft.Run;

namespace Graft.Cli;

/// <summary><c>graft restore --deleted</c>: takes files out of the trash of a <c>graft run</c> application.</summary>
/// <param name="Age">The period whose deletions are restored.</param>
/// <param name="Destination">The directory that gets copies, or null to restore the files in the cluster.</param>
/// <param name="IsDryRun">Whether to print only the plan.</param>
/// <param name="IsConfirmed">Whether to skip the prompt.</param>
internal sealed record DeletedRestore(TimeSpan Age, string? Destination, bool IsDryRun, bool IsConfirmed)
{
    internal const string Flag = "--deleted";

    private static readonly TimeSpan PeriodMax = TimeSpan.FromDays(30);

    private string Query =>
        string.Create(CultureInfo.InvariantCulture, $"?age={Math.Ceiling(Age.TotalMilliseconds)}ms");

    /// <summary>Parses the value of <c>--deleted</c> or <c>--keep-deleted</c>, which may be zero.</summary>
    /// <exception cref="FailureException">The value is invalid.</exception>
    internal static TimeSpan ReadPeriod(string text, string flag) =>
        text == "0" ? TimeSpan.Zero
        : Durations.TryParse(text, out TimeSpan period) && period <= PeriodMax ? period
        : throw Failure.Usage($"{flag}: expected a duration from 0s to 30d, such as 10m or 2h, found '{text}'");

    internal async Task RunAsync(Invocation typed, CancellationToken cancellation)
    {
        if (Destination is not null)
        {
            TreeFiles.ThrowIfUnsupported();
            TreeFiles.ThrowIfExists(Destination, "choose a path that doesn't exist yet");
        }

        // A database that a variable or the context selects doesn't limit the restore.
        Invocation run = typed.ForDatabase(null);
        await using var connection = new Connection(run);
        ProgramTarget target = (await ProgramTarget.FindAsync(run, connection, Flag, cancellation))!;
        if (target.Directories.Count == 0)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"{Flag} requires a cluster of graft run --files")
                {
                    Facts = ["the cluster replicates no directory, so it keeps no deleted files"],
                }
            );
        }

        // During a rolling upgrade, only some nodes have the routes.
        foreach (NodeAddress node in target.Nodes)
        {
            try
            {
                using var http = new NodeHttp(run, [.. target.Nodes.SkipWhile(each => each != node)]);
                await (
                    Destination is null ? RestoreAsync(run, http, cancellation) : CopyAsync(run, http, cancellation)
                );
                return;
            }
            catch (FailureException failed) when (failed.Failure.IsMissingRoute)
            {
                // Try the next node.
            }
        }

        throw new FailureException(
            new Failure(FailureCode.Incompatible, $"{Flag} requires a node of release 0.7.0 or later")
            {
                Facts = ["earlier releases don't keep deleted files"],
                Outcome = Outcome.NotApplied,
            }
        );
    }

    private static string Describe(JsonElement result) =>
        $"{Words.Count(CountOf(result, "files"), "file")} ({Words.Bytes(CountOf(result, "bytes"))})"
        + (
            CountOf(result, "directories") is > 0 and long count
                ? $" and {Words.Number(count)} {(count == 1 ? "directory" : "directories")}"
                : ""
        );

    private static string DescribeSkipped(JsonElement result) =>
        CountOf(result, "skipped") is > 0 and long count
            ? $"skipped {Words.Count(count, "path")} in use again; to get the deleted versions, add --to DIRECTORY\n"
            : "";

    private static string DescribePlan(JsonElement plan)
    {
        string[] examples = [.. plan.GetProperty("examples").EnumerateArray().Select(static each => each.GetString()!)];
        bool isAwaited = plan.GetProperty("awaited").GetBoolean();
        string action =
            examples.Length == 0 ? "accept the deletions, and start the application"
            : isAwaited ? $"restore {Describe(plan)}, and start the application"
            : $"stop the application, restore {Describe(plan)}, and start the application again";
        return $"plan: {action}\n"
            + string.Concat(examples.Select(static path => $"  {PlainText.Of(path)}\n"))
            + (CountEntries(plan) - examples.Length is > 0 and long more ? $"  and {Words.Number(more)} more\n" : "")
            + DescribeSkipped(plan);
    }

    private static long CountOf(JsonElement result, string name) => result.GetProperty(name).GetInt64();

    private static long CountEntries(JsonElement result) => CountOf(result, "files") + CountOf(result, "directories");

    private static string ToJson(string kind, JsonElement result) => JsonText.OfKind(kind, json =>
        {
            foreach (string name in (string[])["files", "directories", "bytes", "skipped", "index"])
            {
                json.WriteNumber(name, CountOf(result, name));
            }
        });

    private async Task RestoreAsync(Invocation run, NodeHttp http, CancellationToken cancellation)
    {
        JsonElement result = await PostAsync(http, "&dry_run", cancellation);
        bool hasWork = CountEntries(result) > 0 || result.GetProperty("awaited").GetBoolean();
        string plan = hasWork
            ? DescribePlan(result)
            : $"the trash has nothing to restore from the last {Durations.Format(Age)}\n{DescribeSkipped(result)}";
        if (IsDryRun || !hasWork)
        {
            await run.Terminal.PrintAsync(
                run.IsJson
                    ? ToJson(IsDryRun ? "DeletedRestorePlan" : "DeletedRestored", result)
                    : $"{plan}nothing was changed\n"
            );
            return;
        }

        if (!IsConfirmed)
        {
            var refusal = new Failure(FailureCode.Refused, "restoring deleted files requires confirmation")
            {
                Facts = ["the restore also brings back the files that the application deleted in that period"],
                Outcome = Outcome.NotApplied,
                Hints = ["add --dry-run to see the plan, or --yes to confirm"],
            };
            await ConfirmationPrompt.ConfirmAsync(run, $"{plan}Continue?", refusal, cancellation);
        }

        result = await PostAsync(http, "", cancellation);
        await run.Terminal.PrintAsync(
            run.IsJson ? ToJson("DeletedRestored", result)
            : run.IsQuiet ? ""
            : $"restored {Describe(result)} at index {Words.Number(CountOf(result, "index"))}\n"
                + DescribeSkipped(result)
        );
    }

    private async Task<JsonElement> PostAsync(NodeHttp http, string options, CancellationToken cancellation)
    {
        string path = $"api/v1/program/deleted/restore{Query}{options}";
        Outcome outcome = options.Length > 0 ? Outcome.NotApplied : Outcome.Unknown;
        using HttpResponseMessage response = await http.SendAsync(HttpMethod.Post, path, null, cancellation);
        try
        {
            using JsonDocument body = NodeHttp.Parse(await response.Content.ReadAsStringAsync(cancellation), outcome);
            return body.RootElement.Clone();
        }
        catch (Exception broken) when (broken is HttpRequestException or IOException)
        {
            throw new FailureException(http.Broken(broken, outcome));
        }
    }

    private async Task CopyAsync(Invocation run, NodeHttp http, CancellationToken cancellation)
    {
        string path = Path.TrimEndingDirectorySeparator(Destination!);
        using var output = new BackupOutput(run, path, isPlain: true);
        TreeTotals totals;
        try
        {
            string file = output.Scratch.PathOf("bundle");
            await Backup.DownloadAsync(run, http, file, $"api/v1/program/deleted{Query}", cancellation);
            await using FileStream bundle = File.OpenRead(file);
            TreeBundle.Verify(bundle);
            totals = TreeFiles.WriteDirectory(TreeBundle.Read(bundle), null, output.Scratch, path, cancellation);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{path}'") { Facts = [output.Describe(failed)] }
            );
        }

        long files = totals.Files + totals.Databases;
        await run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind("DeletedCopy", json =>
                {
                    json.WriteString("directory", path);
                    json.WriteNumber("files", files);
                    json.WriteNumber("bytes", totals.Bytes);
                })
            : run.IsQuiet ? ""
            : $"{path}  {Words.Count(files, "deleted file")}, {Words.Bytes(totals.Bytes)}\n"
        );
    }
}
