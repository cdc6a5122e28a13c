namespace Graft.Network;

/// <summary>Decides whether a node's disk needs an operator, for status, doctor and the console alike.</summary>
/// <remarks>
/// Free space says little, because a node uses what is free and reclaims it when needed. It is the criterion only for
/// releases that don't report <see cref="NodeVitals.DiskGrowth"/>.
/// </remarks>
internal static class DiskVerdict
{
    private const long FreeBytesMin = 1L << 30;

    /// <summary>Returns whether the node rejects writes, or is about to.</summary>
    internal static bool IsFull(NodeVitals vitals) =>
        vitals.IsDiskFull || (vitals.DiskGrowth is null && vitals.DiskFree < FreeBytesMin);

    /// <summary>Returns whether the disk is full, or the data is close to the size that the disk allows.</summary>
    internal static bool IsLow(NodeVitals vitals) =>
        IsFull(vitals) || (vitals.DiskGrowth is null ? vitals.DiskFree < 2 * vitals.DatabaseBytes : vitals.IsDiskLow);
}
