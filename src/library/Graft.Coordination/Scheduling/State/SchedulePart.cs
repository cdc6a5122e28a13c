using System.Collections.Immutable;

namespace Graft.Coordination;

/// <summary>The schedule part of the coordination state: the jobs and the results of their last runs.</summary>
internal sealed class SchedulePart : ICoordinationPart
{
    /// <summary>The query that lists all jobs.</summary>
    internal static readonly ReadOnlyMemory<byte> AllJobs = new byte[] { 3 };

    private const byte Version = 1;

    // Sorted by name, so that every node writes the same snapshot.
    private ImmutableSortedDictionary<string, JobState> _jobs = ImmutableSortedDictionary.Create<string, JobState>(
        StringComparer.Ordinal
    );

    // The fencing token of the newest scheduler that has written.
    private FencingNumber _term;

    public byte Kind => 3;

    public DateTimeOffset? NextDeadline => null;

    /// <summary>Decodes the response to a command: the job's state, or null if the command was rejected.</summary>
    internal static JobState? ReadResponse(ReadOnlyMemory<byte> response)
    {
        var from = new FieldReader(response.Span);
        return from.Flag() ? JobState.Read(ref from) : null;
    }

    /// <summary>Decodes the response to a query: all jobs.</summary>
    internal static List<(string Job, JobState State)> ReadJobs(ReadOnlyMemory<byte> response)
    {
        var from = new FieldReader(response.Span);
        List<(string, JobState)> jobs = [];
        while (!from.IsAtEnd)
        {
            jobs.Add((from.Text(), JobState.Read(ref from)));
        }

        return jobs;
    }

    public void Advance(DateTimeOffset now, FencingNumber fence) { }

    public bool Knows(ReadOnlySpan<byte> command) => ScheduleCommand.TryRead(command) is not null;

    public ReadOnlyMemory<byte> Apply(ReadOnlySpan<byte> command, AppliedAt at, FencingNumber fence)
    {
        ScheduleCommand parsed = ScheduleCommand.TryRead(command)!;
        if (parsed.Term < _term || Change(parsed, at.Time, fence) is not { } job)
        {
            return new FieldWriter(1).Flag(false).Written;
        }

        _term = parsed.Term;
        _jobs = _jobs.SetItem(parsed.Job, job);
        FieldWriter response = new FieldWriter(128).Flag(true);
        job.Write(response);
        return response.Written;
    }

    public ReadOnlyMemory<byte> Query(ReadOnlySpan<byte> query)
    {
        var response = new FieldWriter(1024);
        foreach ((string name, JobState job) in _jobs)
        {
            job.Write(response.Text(name));
        }

        return response.Written;
    }

    public Action<BinaryWriter> Capture()
    {
        (ImmutableSortedDictionary<string, JobState> jobs, FencingNumber term) = (_jobs, _term);
        return into =>
        {
            into.Write(Version);
            into.Write(term.Value);
            into.Write(jobs.Count);
            foreach ((string name, JobState job) in jobs)
            {
                var fields = new FieldWriter(128);
                job.Write(fields.Text(name));
                into.Write7BitEncodedInt(fields.Length);
                into.Write(fields.Written.Span);
            }
        };
    }

    public void Restore(BinaryReader from)
    {
        byte version = from.ReadByte();
        if (version != Version)
        {
            throw new InvalidDataException(
                $"The snapshot stores scheduled jobs in format version {version}, but this node supports only "
                    + $"version {Version}. Upgrade this node."
            );
        }

        _term = new FencingNumber(from.ReadInt64());
        ImmutableSortedDictionary<string, JobState>.Builder jobs = _jobs.ToBuilder();
        for (int left = from.ReadInt32(); left > 0; left--)
        {
            var fields = new FieldReader(from.ReadBytes(from.Read7BitEncodedInt()));
            jobs.Add(fields.Text(), JobState.Read(ref fields));
        }

        _jobs = jobs.ToImmutable();
    }

    // Returns null if the command is rejected. Commands are idempotent, except that a repeated start gets a new fencing
    // token.
    private JobState? Change(ScheduleCommand command, DateTimeOffset now, FencingNumber fence)
    {
        JobState? job = _jobs.GetValueOrDefault(command.Job);
        return command.Step switch
        {
            ScheduleStep.Defined when job is null => new JobState(
                command.Text,
                now,
                default,
                0,
                default,
                default,
                null,
                null,
                0
            ),
            ScheduleStep.Defined => job!.Times == command.Text ? job : job with { Times = command.Text, Since = now },
            _ when job is null => null,
            ScheduleStep.Began => job with
            {
                Due = command.Due,
                Missed = command.Missed,
                Fence = fence,
                Began = now,
                Ended = null,
                Node = command.Node,
            },
            ScheduleStep.Ended when job.IsRunning => job with
            {
                Ended = now,
                Failure = command.Text.Length > 0 ? command.Text : null,
            },
            ScheduleStep.Ended => job,
            _ => null,
        };
    }
}
