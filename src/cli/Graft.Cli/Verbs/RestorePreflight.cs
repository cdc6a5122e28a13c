using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Checks all databases of a restore before the first one is created. A dry run consists of these checks.
/// </summary>
internal sealed class RestorePreflight
{
    // Stands for a database that doesn't exist yet. No database gets this ID.
    private static readonly GroupId NewGroup = new(GroupNames.FirstIdOf(Epoch.First).Value - 1);

    private readonly Invocation _run;
    private readonly ClusterCapacity _capacity;
    private readonly RestoreExtensions _extensions;
    private readonly ExtensionSet _local;
    private readonly RestoreTarget _created;
    private readonly List<string> _warnings = [];

    private RestorePreflight(
        Invocation run,
        ClusterCapacity capacity,
        RestoreExtensions extensions,
        ExtensionSet local,
        RestoreTarget main
    )
    {
        (_run, _capacity, _extensions, _local) = (run, capacity, extensions, local);
        _created = main with
        {
            Group = NewGroup,
            Accounts = AccountList.Empty,
            IsCreated = true,
            Leader = ExtensionFacts.Enabled.Set(main.Leader, main.Extensions is null ? null : ExtensionList.NoneText),
        };
    }

    /// <summary>Checks the databases, and changes nothing.</summary>
    /// <param name="run">The invocation, for the default database.</param>
    /// <param name="connection">The connection to the default database.</param>
    /// <param name="items">The databases to restore.</param>
    /// <param name="present">The cluster's databases.</param>
    /// <param name="isDryRun">Whether to print the warnings that the restore of each database would print.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <returns>The databases, ready to be restored, and the nodes' disk space.</returns>
    /// <exception cref="FailureException">A database can't be restored.</exception>
    internal static async Task<(List<RestoreItem> Items, RestoreSpace Space)> RunAsync(
        Invocation run,
        Connection connection,
        List<RestoreItem> items,
        IReadOnlyList<DatabaseInfo> present,
        bool isDryRun,
        CancellationToken cancellation
    )
    {
        ClusterCapacity capacity = await DatabaseCalls.QueryCapacityAsync(run, cancellation);
        CheckCreations(items.FindAll(each => each.FindIn(present) is null), present, capacity);
        (string Name, NodeVitals Vitals, bool IsVoter)[] nodes = await RestoreSpace.QueryNodesAsync(
            run,
            connection,
            cancellation
        );
        ExtensionSet local = ExtensionFlag.Load(run);
        var extensions = new RestoreExtensions(
            capacity.Extensions,
            [.. from node in nodes where node.Vitals.Version.Length > 0 select (node.Name, node.Vitals)]
        );
        RestoreTarget main = await RestoreTarget.QueryAsync(run, connection, false, false, cancellation);
        var preflight = new RestorePreflight(run, capacity, extensions, local, main);
        List<RestoreItem> ready = [];
        foreach (RestoreItem item in items)
        {
            try
            {
                await using WaitNotice notice = WaitNotice.Begin(run, $"checking {item.Name}");
                ready.Add(await preflight.CheckAsync(item, item.FindIn(present), isDryRun, cancellation));
            }
            catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
            {
                throw RestoreItem.Refuse(item.Name, failed.Failure);
            }
        }

        RestoreSpace space = RestoreSpace.Check(run, nodes, ready.Sum(static each => each.Bytes), null);
        preflight._warnings.ForEach(run.Warn);
        return (ready, space);
    }

    private static void CheckCreations(
        List<RestoreItem> created,
        IReadOnlyList<DatabaseInfo> present,
        ClusterCapacity capacity
    )
    {
        if (created is [var first, ..] && capacity.CreationProblem is { } problem)
        {
            throw RestoreItem.Refuse(
                first.Name,
                new Failure(FailureCode.Refused, "the cluster can't create it") { Facts = [problem] }
            );
        }

        // A creation waits for the drop of the same name, but other drops may take any time.
        int count = present.Count(each =>
            GroupNames.IsAssigned(each.Id)
            && each.Phase != DatabasePhase.Unregistered
            && !created.Exists(item => item.Name == each.Name)
        );
        if (created.ElementAtOrDefault(Math.Max(0, capacity.DatabasesMax - count)) is { } excess)
        {
            throw RestoreItem.Refuse(
                excess.Name,
                new Failure(FailureCode.Refused, $"the limit is {Words.Count(capacity.DatabasesMax, "named database")}")
                {
                    Facts = [$"the cluster has {count}, and the restore would add {created.Count}"],
                    Hints =
                    [
                        capacity.DatabasesMax < capacity.ClusterLimit
                            ? "raise the limit on open files (ulimit -n) on all nodes"
                            : "drop databases, or restore into a new cluster",
                    ],
                }
            );
        }
    }

    private async Task<RestoreItem> CheckAsync(
        RestoreItem item,
        DatabaseInfo? existing,
        bool isDryRun,
        CancellationToken cancellation
    )
    {
        using var scratch = new ScratchDirectory();
        RestoreTarget target = existing is null ? _created : await QueryAsync(existing, cancellation);
        ExtensionSet local = _local.WithAll(
            (item.Archived?.Metadata ?? item.Settings.Values).Extensions ?? target.Extensions
        );
        LocalDatabase source = RestoreFile.Read(item.Path, scratch, _run, SqlTimeZone.Utc, local, out _);
        item = item with { UploadBytes = source.Bytes };
        if (item.Bytes > _capacity.LoadBytesMax)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"the file has {Words.Bytes(item.Bytes)}, which is too large to load")
                {
                    Facts = [$"the node accepts up to {Words.Bytes(_capacity.LoadBytesMax)}"],
                    Hints = ["raise the nodes' LoadBytesMax, or restore a smaller copy"],
                }
            );
        }

        if (
            item.Archived is null
            && item.Settings.Values.Extensions is null
            && _extensions.Infer(source.Needs, target.Extensions ?? ExtensionList.None) is { } inferred
        )
        {
            _run.Inform($"the backup doesn't list the extensions of {item.Name}; its schema needs {inferred}");
            item = item with { Settings = item.Settings.With(ExtensionList.Key, $"{inferred}") };
        }

        MetadataRestore plan = await item.PlanAsync(target, cancellation);
        RestoreFile.ThrowIfReordered(source, plan.Extensions ?? target.Extensions, local);
        SchemaNeed[] unmet = _extensions.Check(_run, source.Needs, plan, target);
        if (source.FindFailure(unmet) is { } failure)
        {
            const string Load =
                "start every node with the extension that provides the missing names (--extension NAME@VERSION=FILE)";
            const string Declare = "if a function is unmarked, it must be declared; see graft help extensions";
            throw new FailureException(failure with { Hints = [Load, Declare] });
        }

        // Without the extensions, the local check stops before it can find a real defect.
        if (source.Refusal is not null && (plan.Extensions ?? target.Extensions) is { } enabled)
        {
            string flags = ExtensionList.FlagsOf(enabled.Labels);
            _warnings.Add(
                $"warning: database {item.Name}: the file can't be fully checked without {flags}, "
                    + "so the cluster may still refuse it"
            );
        }

        if (item.MaxBytes > 0 && item.Bytes > item.MaxBytes)
        {
            _warnings.Add($"warning: {item.Name} is larger than its max-size, so writes that add data may fail");
        }

        IEnumerable<string> warnings = unmet
            .Select(static need => need.Warning)
            .Concat(source.Warnings)
            .Concat(plan.Report.Warnings);
        foreach (string warning in isDryRun ? warnings : [])
        {
            _warnings.Add($"warning: database {item.Name}: {warning}");
        }

        return item;
    }

    // A named database exists only if an interrupted restore has created it.
    private async Task<RestoreTarget> QueryAsync(DatabaseInfo database, CancellationToken cancellation)
    {
        Invocation run = _run.ForGroup(database.Id);
        await using var connection = new Connection(run);
        (IReadOnlyList<string> tables, _, bool enforcesKeys, _) = await DatabaseRestore.InspectAsync(
            run,
            connection,
            cancellation
        );
        return await RestoreTarget.QueryAsync(run, connection, tables.Count > 0, false, cancellation) with
        {
            ForeignKeys = enforcesKeys,
            IsCreated = GroupNames.IsAssigned(database.Id),
        };
    }
}
