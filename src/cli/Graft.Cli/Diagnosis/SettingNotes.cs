using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Mentions optional SQL features and settings, and warns if transactions take no write lock.</summary>
internal static class SettingNotes
{
    // Each database without a leader takes a whole timeout, and a cluster can have a thousand.
    private static readonly TimeSpan NamedTimeMax = TimeSpan.FromSeconds(30);

    /// <summary>Checks the write lock of the specified named database, or else of all of them.</summary>
    internal static async Task AddNamedAsync(Checks checks, Invocation run, CancellationToken cancellation)
    {
        string[] names =
            run.ForSpecifiedDatabase().Database is { } specified && !DatabaseNames.IsDefault(specified)
                ? [specified]
                : await GroupLabels.FindOmittedAsync(run.ForSpecifiedDatabase(), null, cancellation);
        long start = run.Terminal.Time.GetTimestamp();
        int skipped = 0;
        foreach (string name in names)
        {
            // A user who may not list the databases gets labels instead of names.
            ClusterSettings? settings =
                GroupNames.IsValid(name) && run.Terminal.Time.GetElapsedTime(start) < NamedTimeMax
                    ? await TryQueryAsync(run.ForDatabase(name), cancellation)
                    : null;
            if (settings is null)
            {
                skipped++;
            }
            else if (settings[ClusterSetting.WriteLock] == TimeSpan.Zero)
            {
                AddOff(checks, ClusterSetting.WriteLock, name, run.Seeds.CommandSuffix);
            }
        }

        if (skipped > 0)
        {
            checks.Add(
                CheckLevel.Ok,
                $"the write-lock check omits {Words.Count(skipped, "named database")} that could not be queried",
                "to check one:",
                $"graft doctor --database NAME{run.Seeds.CommandSuffix}"
            );
        }
    }

    internal static void Add(Checks checks, ClusterFacts facts)
    {
        // The settings don't affect the files of an application under graft run.
        if (facts.HasProgram)
        {
            return;
        }

        List<NodeVitals> nodes = facts.Vitals;
        if (
            nodes.Select(ReplicatedSettings.DurationsIn).FirstOrDefault(static each => each is not null) is { } settings
        )
        {
            foreach (
                ClusterSetting off in settings.Present.Where(each =>
                    settings[each] == TimeSpan.Zero && each.Initial > TimeSpan.Zero
                )
            )
            {
                AddOff(checks, off, database: null, facts.CommandSuffix);
            }
        }

        if (nodes.Find(static each => each.ChangesBytesMax is not null) is { } on)
        {
            checks.Add(
                CheckLevel.Ok,
                $"row changes are on ({ReplicatedSettings.Changes.Read(on)}), and "
                    + $"{Words.Bytes(on.ChangesBytes ?? 0)} are retained"
            );
        }
    }

    private static void AddOff(Checks checks, ClusterSetting off, string? database, string suffix) =>
        checks.Add(
            off == ClusterSetting.WriteLock ? CheckLevel.Warn : CheckLevel.Ok,
            $"{off.Key} is off{(database is null ? "" : $" in database {database}")}: {off.WhenOff}",
            "to use the default of new clusters:",
            off.EnableCommand + DatabaseNames.FlagOf(database) + suffix
        );

    private static async Task<ClusterSettings?> TryQueryAsync(Invocation run, CancellationToken cancellation)
    {
        try
        {
            await using var connection = new Connection(run);
            return ReplicatedSettings.DurationsIn(
                await ClusterTimeZone.QueryLeaderVitalsAsync(run, connection, cancellation)
            );
        }
        catch (FailureException) when (!cancellation.IsCancellationRequested)
        {
            return null;
        }
    }
}
