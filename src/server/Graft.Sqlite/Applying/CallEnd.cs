namespace Graft.Sqlite;

/// <summary>The outcome of a call in an interactive transaction.</summary>
internal enum CallEnd
{
    /// <summary>The call has a result, and the transaction continues.</summary>
    Done,

    /// <summary>
    /// The call must be retried at a higher value level (<see cref="CallExecutor.Level"/>). The whole transaction has
    /// been rolled back.
    /// </summary>
    Rises,

    /// <summary>The transaction cannot continue and has been rolled back. The result gives the reason.</summary>
    Refused,

    /// <summary>A statement rolled back the underlying SQLite transaction, as <c>OR ROLLBACK</c> does.</summary>
    Lost,

    /// <summary>The result differs from the original run. The transaction is not rolled back yet.</summary>
    Differs,
}
