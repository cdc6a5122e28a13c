namespace Graft;

/// <summary>
/// The replicated state of effects replication: the end of the chain of applied executions, and the recent void entries
/// (docs/internals/effects.md).
/// </summary>
internal sealed class ExecutionChain
{
    /// <summary>The size of the output of <see cref="WriteIds"/>.</summary>
    internal const int IdsSize = 2 * ExecutionIdCodec.Size;

    /// <summary>The last applied execution, or the default value while the group replicates commands.</summary>
    internal ExecutionId Last { get; set; }

    /// <summary>
    /// The newest execution that was skipped, or that builds on a skipped execution. A leader may have applied such an
    /// execution before the skip, and no other node must then conclude that it has missed the execution.
    /// </summary>
    internal ExecutionId SkippedThrough { get; private set; }

    internal VoidEntrySet Voids { get; } = new();

    /// <summary>Whether the group has switched to effects.</summary>
    internal bool HasSwitched => Last != default;

    /// <summary>Whether there is nothing to store, so that the formats of earlier releases suffice.</summary>
    internal bool IsEmpty => !HasSwitched && SkippedThrough == default && Voids.Entries.Count == 0;

    /// <summary>Returns whether this state lacks an execution that a leader has applied.</summary>
    internal bool Lacks(ExecutionId confirmed) => confirmed.IsAfter(Last) && confirmed.IsAfter(SkippedThrough);

    /// <summary>Records that the log marks an entry of this execution as skipped.</summary>
    internal void Skip(ExecutionId id) => SkippedThrough = id.IsAfter(SkippedThrough) ? id : SkippedThrough;

    /// <summary>Records an execution whose base is not <see cref="Last"/>.</summary>
    internal void NoteWrongBase(ExecutionId id, ExecutionId @base)
    {
        if (SkippedThrough != default && !@base.IsAfter(SkippedThrough))
        {
            Skip(id);
        }
    }

    internal void WriteIds(Span<byte> into)
    {
        ExecutionIdCodec.Write(Last, into);
        ExecutionIdCodec.Write(SkippedThrough, into[ExecutionIdCodec.Size..]);
    }

    internal void ReadIds(ReadOnlySpan<byte> bytes) =>
        (Last, SkippedThrough) = (ExecutionIdCodec.Read(bytes), ExecutionIdCodec.Read(bytes[ExecutionIdCodec.Size..]));

    internal void Clear()
    {
        (Last, SkippedThrough) = (default, default);
        Voids.Clear();
    }
}
