using System.Runtime.InteropServices;

namespace Graft.Storage;

/// <summary>FILE_RENAME_INFO in a 64-bit process. The new path continues beyond the end of the structure.</summary>
[StructLayout(LayoutKind.Explicit, Size = 24)]
internal struct WindowsRenameInfo
{
    internal const int PathOffset = 20;

    [FieldOffset(0)]
    internal uint Flags;

    [FieldOffset(16)]
    internal int PathBytes;
}
