using System.Runtime.InteropServices;

namespace Graft.Storage;

/// <summary>A pinned buffer to write. On Unix, its layout matches <c>struct iovec</c>.</summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct IoVector
{
    internal byte* Start;
    internal nuint Length;
}
