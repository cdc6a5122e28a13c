namespace Graft.Consensus;

/// <summary>
/// A persist request: changes that must become durable in one atomic step, after all earlier requests.
/// </summary>
/// <param name="Sequence">Identifies the request in its receipt. Increases by one with each request.</param>
/// <param name="HardState">The term, vote and log kind to store, or null if unchanged.</param>
/// <param name="Install">A received snapshot to install as the state. See also <see cref="ResetLog"/>.</param>
/// <param name="ResetLog">
/// With <see cref="Install"/>, whether to discard the whole log because it does not continue the snapshot.
/// </param>
/// <param name="TruncateAfter">If not null, stored entries above this index must be removed first.</param>
/// <param name="First">The first entry to append; above <see cref="Last"/> if there is none.</param>
/// <param name="Last">The last entry of the log once this request is durable. Also included in the receipt.</param>
/// <remarks>
/// The terms of the entries are in <see cref="Ready.PersistRuns"/>. The host looks up their payloads by (index, term).
/// </remarks>
public readonly record struct PersistOrder(
    ulong Sequence,
    HardState? HardState,
    Snapshot? Install,
    bool ResetLog,
    LogIndex? TruncateAfter,
    LogIndex First,
    EntryId Last
)
{
    /// <summary>The history to store, or null if unchanged.</summary>
    internal TermHistory? History { get; init; }

    /// <summary>Whether there are entries to append.</summary>
    public bool HasEntries => First <= Last.Index;

    /// <summary>
    /// The receipt to return to the core once an fsync that covers this request has succeeded, and never before.
    /// </summary>
    public PersistReceipt Receipt => new(Sequence, Last);

    public override string ToString() =>
        "persist "
        + $"#{Sequence}{(HardState is { } state ? $" {state}" : "")}"
        + $"{(Install is null ? "" : $" install {Install.Last}")}"
        + $"{(TruncateAfter is { } after ? $" truncate>{after}" : "")}"
        + $"{(HasEntries ? $" append [{First}..{Last.Index}]" : "")}";
}
