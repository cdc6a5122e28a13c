namespace Graft.Network;

/// <summary>
/// The state of a cluster's <c>graft run</c> application, derived from the members' vitals. Nodes and the CLI share
/// this definition.
/// </summary>
/// <param name="Name">The application's name.</param>
/// <param name="Active">The machine that runs or tries to run the application, or null if none does.</param>
internal sealed record ProgramVerdict(string Name, NodeVitals? Active)
{
    /// <summary>The active machine's state, or <see cref="ProgramState.Standby"/> if there is none.</summary>
    internal ProgramState State => Active is null ? ProgramState.Standby : StateOf(Active);

    /// <summary>The number of failures on all machines since their nodes started.</summary>
    internal long Restarts { get; init; }

    /// <summary>The cluster's state as it appears in JSON.</summary>
    internal string Key => Active is null ? "down" : KeyOf(State);

    /// <param name="nodes">The vitals of the members that responded.</param>
    /// <returns>Null if no member has an application.</returns>
    internal static ProgramVerdict? Of(IReadOnlyList<NodeVitals> nodes)
    {
        ProgramVerdict? verdict = null;
        foreach (NodeVitals node in nodes)
        {
            if (node.Program.Length == 0)
            {
                continue;
            }

            // The reports aren't simultaneous, so two machines can appear active during a handover.
            verdict ??= new ProgramVerdict(node.Program, null);
            bool isActive = StateOf(node) != ProgramState.Standby && verdict.State != ProgramState.Up;
            verdict = verdict with
            {
                Name = isActive ? node.Program : verdict.Name,
                Active = isActive ? node : verdict.Active,
                Restarts = verdict.Restarts + (node.ProgramRestarts ?? 0),
            };
        }

        return verdict;
    }

    /// <summary>Returns a machine's state.</summary>
    internal static ProgramState StateOf(NodeVitals node) => node.ProgramState ?? ProgramState.Standby;

    /// <summary>Returns a machine's state as it appears in JSON.</summary>
    internal static string KeyOf(ProgramState state) =>
        state switch
        {
            ProgramState.Waiting => "waiting",
            ProgramState.Starting => "starting",
            ProgramState.Up => "up",
            ProgramState.Failing => "failing",
            ProgramState.Maintenance => "maintenance",
            _ => "standby",
        };

    /// <summary>Describes the state, such as "is failing on ann".</summary>
    /// <param name="machine">The name of <see cref="Active"/>.</param>
    internal string Describe(string machine) =>
        State switch
        {
            ProgramState.Up => $"is running on {machine}",
            ProgramState.Starting => $"is starting on {machine}",
            ProgramState.Failing => $"is failing on {machine}",
            ProgramState.Waiting => $"can't start yet on {machine}",
            ProgramState.Maintenance => $"is stopped for maintenance on {machine}",
            _ => "is not running on any node",
        };
}
