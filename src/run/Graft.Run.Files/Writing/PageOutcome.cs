namespace Graft.Run.Files;

/// <summary>The outcome of sending pages.</summary>
internal enum PageOutcome
{
    /// <summary>A majority has the pages. If they were the last part, the transaction is committed.</summary>
    Done,

    /// <summary>
    /// The transaction was rejected and will never be applied. An error may be returned to the application.
    /// </summary>
    Refused,

    /// <summary>
    /// This node may no longer be the leader, or another run has begun. The transaction's outcome is unknown here, so
    /// the application must be killed before it sees any result.
    /// </summary>
    RunIsOver,
}
