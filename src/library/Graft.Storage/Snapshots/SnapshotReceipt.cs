namespace Graft.Storage;

/// <summary>The result of receiving one piece of a snapshot.</summary>
/// <param name="Outcome">Whether the piece was accepted.</param>
/// <param name="ResumeOffset">The offset at which the next piece must start, whatever the outcome.</param>
/// <param name="Fault">The verification failure, if there was one.</param>
internal readonly record struct SnapshotReceipt(SnapshotReceiptOutcome Outcome, long ResumeOffset, SnapshotFault? Fault)
{
    /// <summary>Whether the whole piece was accepted.</summary>
    public bool IsAccepted => Outcome == SnapshotReceiptOutcome.Accepted;
}

/// <summary>The outcome of passing a piece of a snapshot to a <see cref="SnapshotReceiver"/>.</summary>
internal enum SnapshotReceiptOutcome
{
    /// <summary>
    /// The whole piece was accepted. Any header, chunk or footer that the piece completed is verified and written.
    /// </summary>
    Accepted,

    /// <summary>
    /// The piece was ignored because it doesn't start where the previous one ended. The piece is a duplicate or arrived
    /// out of order.
    /// </summary>
    WrongOffset,

    /// <summary>The piece was ignored because it extends past the announced length.</summary>
    BehindEnd,

    /// <summary>
    /// The header, chunk or footer that contains the piece failed verification. Data before the resume offset is kept.
    /// </summary>
    Damaged,

    /// <summary>The snapshot belongs to another cluster. Retrying won't help.</summary>
    OtherCluster,

    /// <summary>The snapshot has a format that this version doesn't support. Retrying won't help.</summary>
    UnknownFormat,
}
