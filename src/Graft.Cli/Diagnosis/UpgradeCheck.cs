using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Checks whether a cluster can be upgraded to this command's release, and explains until when it can be rolled back.
/// </summary>
/// <remarks>
/// Wire compatibility is already established at this point: the command uses the same wire format as nodes of its
/// release, and has received responses.
/// </remarks>
internal static class UpgradeCheck
{
    private const string Help = "graft help upgrade";

    /// <param name="checks">Contains the earlier results, and receives the new one.</param>
    /// <param name="view">The members.</param>
    /// <param name="versions">Each node's version, or an empty string if the node doesn't report it.</param>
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
                $"don't restart a node with graft {offered} yet",
                "while one restarts, the others have to be a majority, and well: first do what is said above",
                Help
            );
            return;
        }

        int done = versions.Count - older;
        checks.Add(
            CheckLevel.Ok,
            done == 0
                ? $"the cluster can go over to graft {offered}, one node after the other"
                : $"the cluster can go on to graft {offered}: {done} of {versions.Count} nodes run it",
            $"until the last node runs it, you can go back: install graft {before} again. After that only a backup "
                + "leads back, so make one now",
            Help
        );
    }

    private static bool IsOlder(string version, string offered) =>
        Version.TryParse(version, out Version? runs) && Version.TryParse(offered, out Version? own) && runs < own;
}
