using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>
/// The body of a sync's barrier if no intercepted call is running, followed by the ranges that were written to the
/// synced file.
/// </summary>
/// <param name="Period">How many quiet periods have ended before this one.</param>
/// <param name="File">The status of the file whose ranges were taken, or zeros if there is none.</param>
/// <param name="AreRangesKnown">As in the reply to a <see cref="NodeMessage.TakeWritten"/> message.</param>
/// <param name="Cause">As in that reply.</param>
[StructLayout(LayoutKind.Sequential, Size = Size)]
internal readonly record struct QuietReport(
    ulong Period,
    WrittenRequest File,
    bool AreRangesKnown,
    ComparisonCause Cause
)
{
    internal const int Size = 48;

    /// <summary>The bit in the last field of the hello message that announces these reports.</summary>
    internal const int Feature = 1;
}
