using System.Text.Json.Nodes;
using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Computes the plan of <c>graft archive undo</c> on a node, without changing any data.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="database">The current database.</param>
/// <param name="entry">The write to undo.</param>
internal sealed class UndoPreview(ClusterView cluster, ISqlDatabase database, LogIndex entry)
{
    /// <summary>A longer statement or message is cut in a response.</summary>
    internal const int TextLengthMax = 1000;

    private const int ListLengthMax = 100;

    // The plan keeps the changed rows in the node's memory.
    private const int RowsMax = 200_000;

    // The replayed database and its WAL, the copies before and after the write, and the current copy and its journal.
    private const int CopiesMax = 6;

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Formats the first texts of a list for a response.</summary>
    internal static JsonArray ListOf(IEnumerable<string> texts) =>
        new([.. texts.Take(ListLengthMax).Select(static text => (JsonNode)Cut(text))]);

    /// <exception cref="RequestRefusedException">The entry isn't a write, or the disk is too full.</exception>
    internal async Task<JsonObject> RunAsync(GroupSource source, CancellationToken cancellation)
    {
        // The read also ensures that the copy of the current database includes all acknowledged writes.
        SqlRead read = await database.QueryAsync(
            new SqlQuery([
                new SqlStatement(StatementTimes.ConsolePrefix + "SELECT page_count * 4096 FROM temp.pragma_page_count"),
                new SqlStatement(StatementTimes.ConsolePrefix + "PRAGMA foreign_keys"),
            ]),
            static () => 4096,
            ReadConsistency.Linearizable,
            ReadTimeout,
            cancellation
        );
        if (read.Answer.Results is not [SqlRows size, SqlRows keys])
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, "the database can't be read");
        }

        long bytes = (await source.ListAsync(cancellation))
            .Select(history => history.Bases.LastOrDefault(each => each.Last < entry)?.FileBytes ?? 0)
            .Append(size[0][0].Integer)
            .Max();
        string path = cluster.Options.NewUpload();
        using var scratch = new ScratchSpace(
            path,
            CopiesMax * bytes,
            () => DiskCapacity.Of(Path.GetFullPath(path)).FreeBytes,
            TimeProvider.System
        );
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, scratch.Exhausted);
        try
        {
            return await PlanAsync(source, scratch, keys[0][0].Integer != 0, linked.Token);
        }
        catch (Exception) when (scratch.Exhausted.IsCancellationRequested)
        {
            // Cancellation surfaces as several exception types, including SQLite's interrupt error.
            throw new RequestRefusedException(
                StatusCodes.Status507InsufficientStorage,
                "the preview was stopped because this node's disk is nearly full; run graft archive undo with "
                    + "--dry-run on another machine"
            );
        }
    }

    private static string Cut(string text) =>
        text.Length <= TextLengthMax
            ? text
            : $"{text[..(TextLengthMax - (char.IsLowSurrogate(text[TextLengthMax]) ? 1 : 0))]}…";

    private static JsonObject Describe(UndoTablePlan table) =>
        new()
        {
            ["name"] = table.Name,
            ["inserted"] = table.Inserted,
            ["updated"] = table.Updated,
            ["already_restored"] = table.AlreadyRestored,
            ["added"] = table.Added,
            ["skipped"] = (long)table.Skipped.Count,
            ["renumbered"] = (long)table.NewRowIds.Count,
            ["recreated"] = table.IsRecreated,
            ["omission"] = table.Omission,
            ["side_table"] = table.SideTable,
            ["samples"] = ListOf(table.Samples),
            ["reasons"] = ListOf(table.Skipped.Select(static row => $"{row.Row}: {row.Reason}")),
            ["new_rowids"] = ListOf(table.NewRowIds.Select(static row => $"{row.Key}: {row.Value}")),
            ["suspended_triggers"] = ListOf(table.SuspendedTriggers),
            ["maintained_tables"] = ListOf(table.MaintainedTables),
        };

    // Quotes a string as one POSIX shell word.
    private static string Quote(string text) => $"'{text.Replace("'", "'\\''", StringComparison.Ordinal)}'";

    private async Task<JsonObject> PlanAsync(
        GroupSource source,
        ScratchSpace scratch,
        bool enforcesKeys,
        CancellationToken cancellation
    )
    {
        var history = new WriteHistory(entry) { RowIdsMax = 2 * RowsMax };
        await using var replay = new GroupReplay(
            source,
            scratch.PathOf("replay"),
            cluster.Options.SqliteLibrary,
            TimeProvider.System
        )
        {
            History = history,
            Extensions = [.. cluster.Options.Extensions],
            Memory = cluster.Options.SqliteMemory,
        };
        MatchedWrite write = await ReplayAsync(replay, scratch, cancellation);
        var later = new HistoryReplay(replay, history, cluster.Group.Members.Epoch, TimeProvider.System);
        var probe = new SqlQuery([new SqlStatement(StatementTimes.ConsolePrefix + "SELECT 1")]);
        string? exclusion = await later.FindExclusionAsync(async consistency =>
            await database.QueryAsync(probe, static () => 4096, consistency, ReadTimeout, cancellation)
        );
        if (exclusion is not null)
        {
            throw new RequestRefusedException(StatusCodes.Status422UnprocessableEntity, exclusion);
        }

        history.Follow(
            scratch.PathOf("before.db"),
            scratch.PathOf("after.db"),
            cluster.Options.SqliteLibrary,
            cancellation
        );
        var request = new UndoRequest(
            write.Index,
            write.Time,
            scratch.PathOf("before.db"),
            scratch.PathOf("after.db"),
            scratch.PathOf("current.db"),
            enforcesKeys
        )
        {
            Library = cluster.Options.SqliteLibrary,
            Extensions = database.Machine?.Extensions ?? ExtensionSet.None,
            RowsMax = RowsMax,
            Memory = cluster.Options.SqliteMemory,
            History = history,
        };
        await using (FileStream current = File.Create(request.Current))
        {
            await database.BackupAsync(current, vacuum: false, cancellation);
        }

        await later.CatchUpAsync(await FindLastWriteAsync(cancellation), waits: true, cancellation);

        // Planning blocks for a long time, so keep it off the thread pool.
        UndoPlan plan = await Task.Factory.StartNew(
            () => UndoPlanner.Plan(request, Stream.Null, cancellation),
            cancellation,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        JsonObject response = ArchiveSearchApi.Describe(write with { Text = Cut(write.Text) });
        response["tables"] = new JsonArray([.. plan.Tables.Select(Describe)]);
        response["assumptions"] = ListOf(plan.Assumptions);
        response["changes"] = plan.HasChanges;
        response["complete"] = plan.IsComplete;
        response["command"] = CommandFor(source);
        return response;
    }

    // Other entries are archived only with the next write. A copy can be ahead of the applied index, but not of the
    // commit index.
    private async Task<LogIndex> FindLastWriteAsync(CancellationToken cancellation)
    {
        LogIndex last = (await cluster.Group.StatusAsync()).Commit;
        for (int count = 0; count < HistoryReplay.RecentEntries && last > entry; count++)
        {
            EntryPage page = await cluster.Group.ReadEntriesAsync(last, cancellation: cancellation);
            if (page.Entries is not [{ Kind: not EntryKind.Command }, ..])
            {
                break;
            }

            last = last.Previous;
        }

        return last;
    }

    private async Task<MatchedWrite> ReplayAsync(
        GroupReplay replay,
        ScratchSpace scratch,
        CancellationToken cancellation
    )
    {
        foreach ((LogIndex last, string name) in new[] { (entry.Previous, "before.db"), (entry, "after.db") })
        {
            await replay.GoToAsync(RestorePoint.After(last), cancellation);
            await using FileStream copy = File.Create(scratch.PathOf(name));
            await replay.CopyAsync(copy, cancellation);
        }

        if (replay.IsLastIneffective)
        {
            throw new RequestRefusedException(
                StatusCodes.Status422UnprocessableEntity,
                $"entry {entry.Value} did not take effect; the same write may have been applied in a later entry"
            );
        }

        return replay.Read is { } read && new CommandMatcher(new TextPattern("")).Match(read) is { } write
            ? write
            : throw new RequestRefusedException(
                StatusCodes.Status422UnprocessableEntity,
                $"entry {entry.Value} is not a client write"
            );
    }

    private string CommandFor(GroupSource source)
    {
        ArchiveSettings settings = cluster.Options.ArchiveSettings;

        // A bucket's location lacks the URL's options, and a directory's URL may be a relative path.
        string url = ArchiveUrl.Parse(settings.Url!, out _) is FolderUrl ? source.Store.Location : settings.Url!;
        string key = settings.KeyFile is { } file ? $" --archive-key {Quote(Path.GetFullPath(file))}" : "";
        string flag = DatabaseNames.FlagOf(cluster.DatabaseName);
        return $"graft archive undo {Quote(url)} {entry.Value}{flag}{key} -c {Quote($"{cluster.Address}")}";
    }
}
