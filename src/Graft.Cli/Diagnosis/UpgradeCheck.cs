using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Checks whether a cluster can be upgraded to this command's release, and explains how long a rollback remains
/// possible.
/// </summary>
/// <remarks>
/// Wire compatibility is already established at this point: the command uses the same wire format as nodes of the new
/// release, and has received responses.
/// </remarks>
internal static class UpgradeCheck
{
    private const string Help = "graft help upgrade";

    /// <param name="checks">Contains the earlier results, and receives the new one.</param>
    /// <param name="view">The members.</param>
    /// <param name="versions">Each node's version, or an empty string for a node that reports none.</param>
    /// <param name="offered">This command's version.</param>
    internal static void Add(Checks checks, MembersView view, IReadOnlyList<string> versions, string offered)
    {
        int older = versions.Count(version => IsOlder(version, offered));
        if (older == 0)
        {
            return;
        }

        string before = versions.First(version => IsOlder(version, offered));
        if (checks.Count(CheckLevel.Fail) > 0 || view.IsChanging || ClusterHealth.Of(view).CanLose == 0)
        {
            checks.Add(
                CheckLevel.Warn,
                $"don't upgrade any node to graft {offered} yet",
                "while one node restarts, the others must be healthy and form a quorum. "
                    + "Resolve the findings above first",
                Help
            );
            return;
        }

        int done = versions.Count - older;
        checks.Add(
            CheckLevel.Ok,
            done == 0
                ? $"the cluster is ready for a rolling upgrade to graft {offered}, one node at a time"
                : $"the upgrade to graft {offered} can continue: {done} of {versions.Count} nodes upgraded",
            $"until the last node is upgraded, you can roll back by reinstalling graft {before}. "
                + "After that, the only way to roll back is to restore a backup, so make one now",
            Help
        );
    }

    private static bool IsOlder(string version, string offered) =>
        Version.TryParse(version, out Version? runs) && Version.TryParse(offered, out Version? own) && runs < own;
}
