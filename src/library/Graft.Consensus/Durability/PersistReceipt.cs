namespace Graft.Consensus;

/// <summary>Confirms that a persist request is durable. Receipts may arrive late and in any order.</summary>
/// <param name="Sequence">The request's sequence number.</param>
/// <param name="Last">
/// The request's last entry, which does not count as durable if a later request has truncated it.
/// </param>
public readonly record struct PersistReceipt(ulong Sequence, EntryId Last);
