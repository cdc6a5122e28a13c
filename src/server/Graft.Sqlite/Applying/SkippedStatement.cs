namespace Graft.Sqlite;

/// <summary>
/// A statement that rolled back the whole transaction or left it uncommittable. On replay, the statement is skipped and
/// the recorded error is returned.
/// </summary>
/// <param name="Ordinal">
/// The statement's zero-based position in the entry; <see cref="Whole"/> if the whole entry is rejected, or
/// <see cref="None"/> if the entry is only retried.
/// </param>
/// <param name="Code">The extended error code.</param>
/// <param name="Message">The error message.</param>
/// <param name="Steps">The number of steps that the statement took.</param>
/// <param name="Behind">The connection's counters and random state after the statement.</param>
internal sealed record SkippedStatement(int Ordinal, int Code, string Message, long Steps, EntryState Behind)
{
    /// <summary>The ordinal that stands for the whole entry.</summary>
    internal const int Whole = -1;

    /// <summary>The ordinal used when no statement is skipped.</summary>
    internal const int None = -2;

    /// <summary>
    /// Whether the client's transaction continues after the statement, as after an ordinary failure.
    /// </summary>
    internal bool FailsAlone { get; init; }

    /// <summary>The value level (see <see cref="EntryMeter"/>) at which a retry of the entry starts.</summary>
    internal int Level { get; init; }
}
