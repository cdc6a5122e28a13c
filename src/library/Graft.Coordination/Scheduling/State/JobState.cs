namespace Graft.Coordination;

/// <summary>The replicated state of a job.</summary>
/// <param name="Times">The schedule, as text. A different text restarts the schedule.</param>
/// <param name="Since">
/// The log time at which this schedule was registered. Earlier occurrences don't count as missed.
/// </param>
/// <param name="Due">The scheduled time of the last run; the default value before the first.</param>
/// <param name="Missed">The number of missed occurrences that the last run also covered.</param>
/// <param name="Fence">The fencing token of the last run.</param>
/// <param name="Began">The log time at which the last run started.</param>
/// <param name="Ended">The log time at which the last run finished, or null while the run is in progress.</param>
/// <param name="Failure">The error of the last finished run, or null if that run succeeded.</param>
/// <param name="Node">The node that executed the last run.</param>
internal sealed record JobState(
    string Times,
    DateTimeOffset Since,
    DateTimeOffset Due,
    int Missed,
    FencingNumber Fence,
    DateTimeOffset Began,
    DateTimeOffset? Ended,
    string? Failure,
    ulong Node
)
{
    /// <summary>Whether the log records a run that has started but not finished.</summary>
    internal bool IsRunning => Fence != default && Ended is null;

    internal static JobState Read(ref FieldReader from) =>
        new(
            from.Text(),
            from.Time(),
            from.Time(),
            from.Count(int.MaxValue),
            new FencingNumber(from.Number()),
            from.Time(),
            from.Flag() ? from.Time() : null,
            from.Flag() ? from.Text() : null,
            from.Unsigned()
        );

    internal void Write(FieldWriter into)
    {
        into.Text(Times).Time(Since).Time(Due).Number(Missed).Number(Fence.Value).Time(Began).Flag(Ended is not null);
        if (Ended is { } ended)
        {
            into.Time(ended);
        }

        into.Flag(Failure is not null);
        if (Failure is { } failure)
        {
            into.Text(failure);
        }

        into.Number(Node);
    }
}
