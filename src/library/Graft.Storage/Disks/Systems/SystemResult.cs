namespace Graft.Storage;

/// <summary>The result of a system call.</summary>
/// <param name="Value">The return value; meaningless on failure.</param>
/// <param name="Error">The system's error number, or zero on success.</param>
internal readonly record struct SystemResult(long Value, int Error)
{
    internal bool Failed => Error != 0;
}
