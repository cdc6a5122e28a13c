namespace Graft;

/// <summary>A write in the leader's queue, with the values that were stamped on admission.</summary>
internal sealed class QueuedWrite(PendingWrite write, long wallTicks, ulong seed, long sessionTicks)
{
    internal PendingWrite Write => write;

    /// <summary>The position in the order of admission; zero for a write that returned from the log.</summary>
    internal long Ordinal { get; set; }

    /// <summary>The write's execution. Null while the write is waiting, and for an entry without one.</summary>
    internal ExecutionJob? Job { get; set; }

    /// <summary>Whether a fence is appended instead of the command, because the session will not accept it.</summary>
    internal bool IsFenced { get; set; }

    /// <summary>The number of entries that preceded the final entry when the command was last executed.</summary>
    internal int EntriesAhead { get; set; }

    /// <summary>The error to log instead of executing the command again, or null.</summary>
    internal string? Bug { get; set; }

    /// <summary>Whether history may still be deleted to make space for this write, which is tried once.</summary>
    internal bool MayTrim { get; private set; } = true;

    internal EntryEnvelope Envelope =>
        write.ToEnvelope(wallTicks, seed, sessionTicks) with
        {
            Form = IsFenced ? WriteForm.Fence : write.Form,
        };

    /// <summary>The sequence number that the write's entry consumes, or the default value if there is none.</summary>
    internal SessionNumber Number =>
        write.Options.Session != 0 && write.Form is WriteForm.Command or WriteForm.Fence
            ? new SessionNumber(write.Options.Session, write.Options.Sequence)
            : default;

    /// <summary>Stamps a command that deletes history, to be queued directly before this write.</summary>
    internal QueuedWrite StampTrim(PendingWrite trim)
    {
        MayTrim = false;
        return new QueuedWrite(trim, wallTicks, seed, sessionTicks) { MayTrim = false };
    }
}
