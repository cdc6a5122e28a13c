namespace Graft.Storage;

/// <summary>
/// Receives the outcome of a write. The methods are called on the thread that drives the writer, or on the writer's
/// notifier thread. <see cref="Durable"/> is called for one write at a time, in flush order. Other writes wait
/// meanwhile, so record the outcome, submit any follow-up writes, and return quickly.
/// </summary>
internal interface ILogCompletion
{
    /// <summary>Called when the whole write is durable, as <paramref name="token"/> proves.</summary>
    void Durable(LogWrite write, FlushToken token);

    /// <summary>
    /// Called when the disk is full. At most a prefix of the write's entries was stored. Resubmit the same object
    /// later. Until then, other writes of the group are rejected in the same way, because they would leave a gap; only
    /// a compaction below all of them may go first (<see cref="RefusedWrites"/>). Alternatively, abandon the rejected
    /// writes by submitting one with <see cref="LogWrite.ReplacesRefused"/>.
    /// </summary>
    void NoSpace(LogWrite write);

    /// <summary>
    /// Called when the write fails. <see cref="ArgumentException"/> means that the write is invalid, which is a caller
    /// bug; nothing was stored. <see cref="StorageRefusedException"/> means that the segments are too small; no part of
    /// the write may be acknowledged. <see cref="StorageFailedException"/> means that the log has failed permanently;
    /// the write may or may not be present after a restart.
    /// </summary>
    void Failed(LogWrite write, Exception why);
}
