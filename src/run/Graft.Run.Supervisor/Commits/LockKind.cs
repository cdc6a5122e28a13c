namespace Graft.Run.Supervisor;

/// <summary>The kind of a file lock, with the values of <c>fcntl</c>.</summary>
internal enum LockKind : short
{
    Read = 0,
    Write = 1,
    None = 2,
}
