using System.Collections.Immutable;

namespace Graft.Coordination;

/// <summary>The context that a job receives for one run.</summary>
public sealed class ScheduledRun
{
    internal ScheduledRun(
        string job,
        DateTimeOffset due,
        ImmutableArray<DateTimeOffset> missed,
        bool isRepeated,
        FencingNumber fence,
        IServiceProvider services
    ) => (Job, Due, Missed, IsRepeated, Fence, Services) = (job, due, missed, isRepeated, fence, services);

    /// <summary>The job's name.</summary>
    public string Job { get; }

    /// <summary>The scheduled time of this run, in UTC. May be long past if no node was running at that time.</summary>
    public DateTimeOffset Due { get; }

    /// <summary>
    /// The earlier occurrences that were missed, oldest first, because no node was running or the previous run took too
    /// long. This run covers all of them. At most the last 1,000 are listed.
    /// </summary>
    public ImmutableArray<DateTimeOffset> Missed { get; }

    /// <summary>
    /// Whether this run was started before, on a node that then failed, stopped or lost leadership. Part of the work
    /// may already be done.
    /// </summary>
    public bool IsRepeated { get; }

    /// <summary>
    /// The fencing token, which is higher than that of every earlier run. Send the token with each change to another
    /// system, and have that system reject older tokens.
    /// </summary>
    public FencingNumber Fence { get; }

    /// <summary>The host's services, in a scope created for this run.</summary>
    public IServiceProvider Services { get; }
}
