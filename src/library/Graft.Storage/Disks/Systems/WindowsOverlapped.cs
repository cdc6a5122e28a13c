using System.Runtime.InteropServices;

namespace Graft.Storage;

/// <summary>The Win32 OVERLAPPED structure, used here only to pass an offset.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct WindowsOverlapped
{
    internal nuint Status;
    internal nuint Transferred;
    internal uint OffsetLow;
    internal uint OffsetHigh;
    internal nint Event;
}
