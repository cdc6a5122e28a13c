namespace Graft;

/// <summary>
/// A placeholder for the default group of an application that has state machines only in other groups.
/// </summary>
/// <remarks>
/// Every node hosts the default group, whose log lists the cluster's nodes and groups. The application may later add a
/// state machine for the default group, which then starts empty.
/// </remarks>
internal sealed class NoStateMachine : IStateMachine, ICommandGate
{
    private const string Missing =
        "The application on this node has no state machine for the default group. Register one with AddGraft.";

    // Written to snapshots instead of a state.
    private static readonly byte[] Mark = "graft: no state"u8.ToArray();

    /// <summary>Returns the state in a snapshot, for whichever state machine the application now has.</summary>
    /// <param name="content">The snapshot's content, positioned after the node's own system state.</param>
    /// <returns>
    /// Null if an application without a state machine wrote the snapshot, so that there is nothing to restore.
    /// </returns>
    internal static Stream? FindState(Stream content)
    {
        if (content is not SnapshotContentReader { Left: var left } || left != Mark.Length)
        {
            return content;
        }

        byte[] state = new byte[Mark.Length];
        content.ReadExactly(state);
        return state.AsSpan().SequenceEqual(Mark) ? null : new MemoryStream(state);
    }

    public ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command) =>
        throw new RejectedException(RejectReason.Malformed, Missing);

    /// <summary>
    /// Reached only if the command was accepted by a leader whose application has a state machine for this group. This
    /// node halts here, and resumes once the application is updated.
    /// </summary>
    public ValueTask ApplyAsync(CommandBatch batch) => throw new NotSupportedException(Missing);

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        throw new NotSupportedException(Missing);

    public ValueTask<IStateImage> CaptureAsync() => ValueTask.FromResult<IStateImage>(new Image());

    public ValueTask RestoreAsync(Stream image) => throw new NotSupportedException(Missing);

    private sealed class Image : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            image.WriteAsync(Mark, cancellation);

        public void Dispose() { }
    }
}
