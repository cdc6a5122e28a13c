namespace Graft;

/// <summary>Ranks and describes <see cref="Impairment"/> values.</summary>
internal static class Impairments
{
    internal static Impairment Worst(bool isHalted, bool isRestoring, bool isRepairing, Impairment progress) =>
        isHalted ? Impairment.Halted
        : isRestoring ? Impairment.Restoring
        : isRepairing ? Impairment.Repairing
        : progress;

    /// <summary>Returns a clause about the node, or null for <see cref="Impairment.None"/>.</summary>
    internal static string? Describe(this Impairment impairment) =>
        impairment switch
        {
            Impairment.Halted => "its state machine has halted",
            Impairment.Restoring => "it is restoring its state",
            Impairment.Repairing => "it is recovering lost log entries",
            Impairment.DiskStalled => "its disk has stalled",
            Impairment.StateStalled => "its state machine has stalled",
            Impairment.MissingCopy => "it lacks committed entries that have too few copies",
            Impairment.LogBehind => "its log stays behind the leader's",
            Impairment.StateBehind => "its state machine stays behind the leader's",
            _ => null,
        };
}
