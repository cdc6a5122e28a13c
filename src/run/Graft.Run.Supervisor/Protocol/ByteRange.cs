using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>A part of a file.</summary>
/// <param name="From">The offset of the first byte.</param>
/// <param name="To">The offset after the last byte, which can be past the end of the file.</param>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct ByteRange(long From, long To)
{
    internal long Length => To - From;

    internal static ByteRange StartingAt(long offset) => Of(offset, long.MaxValue);

    /// <summary>Creates a range from the arguments of a system call, which may be invalid.</summary>
    internal static ByteRange Of(long offset, long length) =>
        offset < 0 || length < 0 ? default : new(offset, offset + Math.Min(length, long.MaxValue - offset));

    /// <summary>Returns the range that two arguments of a system call describe.</summary>
    internal static ByteRange OfArguments(ulong offset, ulong length) => unchecked(Of((long)offset, (long)length));
}
