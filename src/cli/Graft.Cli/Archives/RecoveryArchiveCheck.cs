using System.Text.Json;
using Graft.Archive;

namespace Graft.Cli;

/// <summary>Whether the archive has writes that a recovery from quorum loss would discard.</summary>
/// <param name="Url">The archive.</param>
/// <param name="Survivor">The copy of the archived group that the recovery keeps.</param>
internal sealed record RecoveryArchiveCheck(string Url, SurvivorState Survivor)
{
    private GroupHistory? Newer { get; init; }

    // The named databases of which the archive has more than the survivors.
    private List<(string Label, GroupHistory History)> Ahead { get; } = [];

    // With named databases, a restore must select even the default one.
    private bool HasNamedDatabases { get; init; }

    private string? Error { get; init; }

    /// <summary>Reads the archive. An unreadable archive is reported, but must never prevent the recovery.</summary>
    /// <returns>Null if no archive is configured, and the data directories mention none.</returns>
    internal static async Task<RecoveryArchiveCheck?> RunAsync(
        Invocation run,
        ArchiveInput input,
        string? configured,
        SurvivorState survivor,
        IReadOnlyList<SurvivorState> all,
        string[] directories,
        CancellationToken cancellationToken
    )
    {
        if ((configured ?? ArchiveNotesFile.FindLocation(directories, survivor.Group)) is not { } url)
        {
            return null;
        }

        var check = new RecoveryArchiveCheck(url, survivor);
        if (configured is null && ArchiveUrl.Parse(url, out _) is not FolderUrl)
        {
            return check with { Error = $"the node archived to {url}, but its endpoint and credentials are unknown" };
        }

        // The default outlasts the store's retries, so that the storage's own error is reported.
        TimeSpan limit = run.EndsAfter > TimeSpan.Zero ? run.EndsAfter : TimeSpan.FromMinutes(1);
        using var timeout = new CancellationTokenSource(limit, run.Terminal.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            using OpenArchive archive = input.Open(run, url);
            var catalog = new ArchivedDatabases(archive, survivor.Cluster);
            DateTimeOffset now = run.Terminal.Time.GetUtcNow();
            check = check with
            {
                Newer = await SurvivorComparison.FindNewerAsync(
                    catalog.SourceOf(survivor.Group, null),
                    survivor,
                    now,
                    linked.Token
                ),
            };
            List<(string Label, GroupSource Source)> named = await catalog.ListExistingAsync(linked.Token);
            check = check with { HasNamedDatabases = named.Count > 0 };
            foreach ((string label, GroupSource source) in named)
            {
                try
                {
                    GroupHistory? newer = all.FirstOrDefault(each => each.Group == source.Group) is { } kept
                        ? await SurvivorComparison.FindNewerAsync(source, kept, now, linked.Token)
                        : (await source.ListAsync(linked.Token)).FirstOrDefault(each => each.Epoch == survivor.Epoch);
                    check.Ahead.AddRange(newer is null ? [] : [(label, newer)]);
                }
                catch (ArchiveException exception)
                {
                    // This must not hide the writes that the other databases would lose.
                    check = check with
                    {
                        Error = check.Error ?? $"database {label}: {exception.Message.TrimEnd('.')}",
                    };
                }
            }

            return check;
        }
        catch (ArchiveException exception)
        {
            return check with { Error = exception.Message.TrimEnd('.') };
        }
        catch (FailureException exception)
        {
            return check with { Error = exception.Failure.Facts.FirstOrDefault(exception.Failure.Message) };
        }
        catch (OperationCanceledException)
        {
            return cancellationToken.IsCancellationRequested
                ? throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted; nothing was changed"))
                : check with
                {
                    Error = $"reading it took more than {Durations.Format(limit)} (--timeout)",
                };
        }
    }

    /// <summary>Returns indented lines for the plan and the result.</summary>
    internal string Describe(string command) =>
        (Newer is null ? "" : DescribeNewer(command, Newer, "", HasNamedDatabases ? " --database default" : ""))
        + string.Concat(
            Ahead.Select(each =>
                DescribeNewer(command, each.History, $" to {each.Label}", $" --database-id {each.History.Group.Value}")
            )
        )
        + (
            Error is not null
                ? "  warning: the archive couldn't be checked, and may have writes that the survivors lack\n"
                    + $"    {PlainText.Of(Error)}\n"
                    + $"    use the nodes' --archive and --archive-key, and see {command} help recovery\n"
            : Newer is null && Ahead.Count == 0 ? "  the survivors have all writes that are in the archive\n"
            : ""
        );

    internal void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject("archive");
        json.WriteString("place", Url);
        json.WriteString(
            "state",
            Newer is not null || Ahead.Count > 0 ? "ahead"
                : Error is null ? "covered"
                : "unknown"
        );
        json.WriteString("error", Error);
        if (Newer is { } history)
        {
            json.WriteNumber("epoch", history.Epoch.Number);
            json.WriteNumber("lastIndex", history.Known!.Value.Last.Value);
        }

        if (Ahead.Count > 0)
        {
            json.WriteStartArray("databasesAhead");
            Ahead.ForEach(each => json.WriteStringValue(each.Label));
            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    private string DescribeNewer(string command, GroupHistory history, string database, string selector) =>
        $"  warning: the archive has writes{database} that the survivors lack, up to entry "
        + $"{Words.Number(history.Known!.Value.Last.Value)}, {RestorePointText.Of(history.Time ?? default)}\n"
        + "    to get them back, run this after the recovery, before applications write again:\n"
        + $"    {command} restore {ShellWord.Of(Url)} --cluster-id {Survivor.Cluster} --epoch {history.Epoch}"
        + $"{selector}\n";
}
