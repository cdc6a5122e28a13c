using Graft.Network;

namespace Graft.Server;

/// <summary>Computes the alarms about the application of <c>graft run</c>.</summary>
internal static class ProgramAlarms
{
    private const string Help = "graft help run-health";

    /// <param name="nodes">The members that responded.</param>
    /// <param name="doctor">The command that runs <c>graft doctor</c> against this cluster.</param>
    /// <param name="isIncomplete">Whether a voter that may be running the application sent no report.</param>
    /// <param name="isMoving">Whether the application is about to follow the default group's new leader.</param>
    internal static IEnumerable<ClusterAlarm> Of(
        IReadOnlyList<NodeVitals> nodes,
        string doctor,
        bool isIncomplete,
        bool isMoving
    )
    {
        if (ProgramVerdict.Of(nodes) is not { } verdict)
        {
            yield break;
        }

        if (verdict.State != ProgramState.Up && !(isIncomplete && verdict.Active is null))
        {
            yield return new ClusterAlarm(
                "application",
                IsError: verdict.State is not (ProgramState.Starting or ProgramState.Maintenance),
                $"{verdict.Name} {verdict.Describe(verdict.Active?.Name ?? "")}",
                verdict.State == ProgramState.Failing
                    ? verdict.Active!.ProgramFailure
                    : "requests wait for up to 30 seconds, and then fail, while the application isn't listening",
                doctor
            );
        }
        else if (isMoving)
        {
            yield return new ClusterAlarm(
                "application-moving",
                IsError: false,
                $"{verdict.Name} is about to move to the leader",
                "this normally takes a few seconds after a leadership change, and restarts the application",
                Help
            );
        }

        foreach (NodeVitals node in nodes)
        {
            if (node is { ProgramFailures: > 0, ProgramState: not ProgramState.Failing })
            {
                yield return new ClusterAlarm(
                    $"application-failed {node.Name}",
                    IsError: false,
                    $"{node.Program} has recently failed on {node.Name}",
                    node.ProgramFailure,
                    Help
                );
            }

            if (node.ProgramFileProblem.Length > 0)
            {
                yield return new ClusterAlarm(
                    $"application-files {node.Name}",
                    IsError: true,
                    $"{node.Name} can't replicate the application's files",
                    node.ProgramFileProblem,
                    doctor
                );
            }

            if (node.ProgramUnreplicatedFiles > 0)
            {
                yield return new ClusterAlarm(
                    $"application-aside {node.Name}",
                    IsError: false,
                    $"{node.Name} has files with data that may not be replicated",
                    "the application uses the cluster's version; graft doctor lists the files, and shows how to "
                        + "adopt them",
                    doctor
                );
            }
        }
    }
}
