using System.Runtime.InteropServices;

namespace Graft.Pages;

/// <summary>The contents of a page in a <see cref="PagePool"/>.</summary>
/// <param name="Slot">An index into the pool's memory, or the complement of an index into the scratch file.</param>
/// <param name="Hash">The page's hash.</param>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct PageCopy(int Slot, ulong Hash);
