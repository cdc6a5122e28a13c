using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>The body of a <see cref="NodeMessage.TakeWritten"/> message: a file's status before the request.</summary>
/// <param name="Device">The file's device.</param>
/// <param name="Inode">The file's inode number.</param>
/// <param name="Length">The file's size in bytes.</param>
/// <param name="ChangedNs">The file's ctime.</param>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct WrittenRequest(ulong Device, ulong Inode, long Length, long ChangedNs)
{
    internal const int Size = 32;
}
