using System.Globalization;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Test settings from environment variables.</summary>
internal static class Settings
{
    internal static TimeSpan ChaosDuration => ChaosDurationOr(TestTier.Size(quick: 6, all: 10));

    internal static ulong ChaosSeed => (ulong)Number("GRAFT_CHAOS_SEED", 1);

    /// <summary>The database size, in MiB.</summary>
    internal static int DatabaseSize => Number("GRAFT_DATABASE_MB", 4);

    /// <summary>The size of the largest writes under effects replication, in MiB; zero to skip those tests.</summary>
    internal static int WriteSize => Number("GRAFT_WRITE_MB", 0);

    /// <summary>Whether to start pods in every order instead of just one.</summary>
    internal static bool HasAllPodOrders => Number("GRAFT_POD_ORDERS", 0) != 0;

    /// <summary>The number of groups in <see cref="ManyGroupsTests"/>, or zero to skip those tests.</summary>
    internal static int Groups => Number("GRAFT_GROUPS", 0);

    /// <summary>The release that the upgrade tests start from.</summary>
    internal static string ReleasedCommit =>
        File.ReadLines(Path.Join(SourceTree.Root, "tests", "Releases", "commits.txt")).Single();

    internal static TimeSpan ChaosDurationOr(int seconds) =>
        TimeSpan.FromSeconds(Number("GRAFT_CHAOS_SECONDS", seconds));

    private static int Number(string variable, int otherwise) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : otherwise;
}
