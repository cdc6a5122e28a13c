namespace Graft.Run.Supervisor;

/// <summary>
/// A system call on a database's file, which is suspended in the kernel until the supervisor responds.
/// </summary>
/// <param name="Id">The kernel's identifier of the suspended call.</param>
/// <param name="Process">The calling thread.</param>
/// <param name="Operation">What the call does.</param>
/// <param name="Role">The file that the call refers to.</param>
/// <param name="Offset">The file offset at which a write starts.</param>
/// <param name="Length">The number of bytes of a write, or the new size of a truncated file.</param>
/// <param name="Address">The address of a write's data in the caller's memory, or of its <c>iovec</c> array.</param>
/// <param name="Vectors">The length of the <c>iovec</c> array; 0 if the call takes a single buffer.</param>
/// <param name="Flags">The flags of an open.</param>
/// <param name="Mode">The mode of a file that an open creates, before the caller's umask is applied.</param>
internal readonly record struct HeldCall(
    ulong Id,
    int Process,
    FileOperation Operation,
    FileRole Role,
    long Offset = 0,
    long Length = 0,
    ulong Address = 0,
    int Vectors = 0,
    int Flags = 0,
    int Mode = 0
)
{
    /// <summary>
    /// The descriptor number for an open of a file that may turn out to be an ordinary one, or 0 for the lowest free
    /// number. Valid only while the open is the current call.
    /// </summary>
    internal int TrackedNumber { get; init; }
}
