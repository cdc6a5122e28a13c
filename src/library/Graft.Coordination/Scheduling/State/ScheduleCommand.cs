namespace Graft.Coordination;

/// <summary>
/// A command with which the leader records a job's progress. docs/internals/coordination.md specifies the encoding.
/// </summary>
/// <param name="Step">The event.</param>
/// <param name="Term">The sending scheduler's fencing token. Commands from a superseded scheduler are rejected.</param>
/// <param name="Job">The job's name.</param>
/// <param name="Text">
/// The schedule for <see cref="ScheduleStep.Defined"/>, the error for a failed run, or empty.
/// </param>
/// <param name="Due">The scheduled time of the run.</param>
/// <param name="Missed">The number of missed occurrences that the run also covers.</param>
/// <param name="Node">The node that runs the job.</param>
internal sealed record ScheduleCommand(
    ScheduleStep Step,
    FencingNumber Term,
    string Job,
    string Text = "",
    DateTimeOffset Due = default,
    int Missed = 0,
    ulong Node = 0
)
{
    /// <summary>The maximum length of a stored error text.</summary>
    internal const int TextMax = 1000;

    private const byte Kind = 3;

    internal static ScheduleCommand? TryRead(ReadOnlySpan<byte> command)
    {
        try
        {
            var from = new FieldReader(command);
            var read = new ScheduleCommand(
                (ScheduleStep)from.Byte(),
                new FencingNumber(from.Number()),
                from.Text(),
                from.Text(),
                from.Time(),
                from.Count(int.MaxValue),
                from.Unsigned()
            );
            return from.IsAtEnd && read.Step is >= ScheduleStep.Defined and <= ScheduleStep.Ended ? read : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Encodes the command, including the leading <see cref="SchedulePart.Kind"/> byte.</summary>
    internal ReadOnlyMemory<byte> Encode() =>
        new FieldWriter()
            .Byte(Kind)
            .Byte((byte)Step)
            .Number(Term.Value)
            .Text(Job)
            .Text(Text)
            .Time(Due)
            .Number(Missed)
            .Number(Node)
            .Written;
}

/// <summary>An event in a job's lifecycle. The numeric values are stored in the log.</summary>
internal enum ScheduleStep : byte
{
    /// <summary>
    /// The application defines the job, or no longer does if the schedule is <see cref="JobTimes.None"/>.
    /// </summary>
    Defined = 1,

    /// <summary>A run is starting.</summary>
    Began = 2,

    /// <summary>The last run has finished.</summary>
    Ended = 3,
}
