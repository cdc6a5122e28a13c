using Graft.Consensus;

namespace Graft.Coordination;

/// <summary>The status of a job and its last run.</summary>
public sealed record JobStatus
{
    /// <summary>The job's name.</summary>
    public required string Name { get; init; }

    /// <summary>
    /// A description of the schedule: an interval, a cron expression and its time zone, or a note that the application
    /// no longer defines the job.
    /// </summary>
    public required string Times { get; init; }

    /// <summary>The scheduled time of the last run, or null before the first.</summary>
    public DateTimeOffset? Due { get; init; }

    /// <summary>When the last run started, by the leader's clock.</summary>
    public DateTimeOffset? Began { get; init; }

    /// <summary>When the last run finished, or null before the first run and while a run is in progress.</summary>
    public DateTimeOffset? Ended { get; init; }

    /// <summary>The error of the last finished run, or null if that run succeeded.</summary>
    public string? Failure { get; init; }

    /// <summary>The number of missed occurrences that the last run also covered.</summary>
    public int Missed { get; init; }

    /// <summary>The node on which the last run took place.</summary>
    public NodeId? Node { get; init; }

    /// <summary>The fencing token of the last run.</summary>
    public FencingNumber? Fence { get; init; }

    internal static JobStatus Of(string name, JobState job)
    {
        var status = new JobStatus { Name = name, Times = job.Times };
        return job.Fence == default
            ? status
            : status with
            {
                Due = job.Due,
                Began = job.Began,
                Ended = job.Ended,
                Failure = job.Failure,
                Missed = job.Missed,
                Node = new NodeId(job.Node),
                Fence = job.Fence,
            };
    }
}
