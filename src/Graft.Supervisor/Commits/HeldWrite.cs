namespace Graft.Supervisor;

/// <summary>
/// A system call that writes the last page of a transaction, and is suspended in the kernel until the supervisor
/// responds.
/// </summary>
/// <param name="Id">The kernel's identifier of the suspended call.</param>
/// <param name="Process">The calling thread.</param>
/// <param name="Address">The address of the page in the caller's memory, or of its <c>iovec</c> array.</param>
/// <param name="Frame">The WAL frame that the page belongs to.</param>
/// <param name="Vectors">The length of the <c>iovec</c> array; 0 if the call takes a single buffer.</param>
internal readonly record struct HeldWrite(ulong Id, int Process, ulong Address, uint Frame, int Vectors = 0);
