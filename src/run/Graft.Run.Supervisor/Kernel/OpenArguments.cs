using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>The arguments of <c>open</c>, <c>openat</c>, <c>openat2</c> or <c>creat</c>.</summary>
/// <param name="Directory">The descriptor of the directory that a relative path starts from.</param>
/// <param name="Path">The address of the path in the caller's memory.</param>
/// <param name="Flags">The open flags.</param>
/// <param name="Mode">The mode of a new file.</param>
/// <param name="IsInRoot">Whether an absolute path starts from the directory too (<c>RESOLVE_IN_ROOT</c>).</param>
internal readonly record struct OpenArguments(int Directory, ulong Path, int Flags, int Mode, bool IsInRoot = false)
{
    /// <summary>Whether the call opens a symbolic link's target.</summary>
    internal bool FollowsLink => (Flags & Linux.DoNotFollow) == 0 && (Flags & Linux.CreateNew) != Linux.CreateNew;

    /// <summary>
    /// Whether the flags are those with which SQLite opens a database, journal or WAL for writing (<c>unixOpen</c> in
    /// os_unix.c).
    /// </summary>
    internal bool IsLikeSqlite =>
        (Flags & ~Linux.Create & (Linux.ReadWrite | Linux.DoNotFollow | Linux.CreateNew | Linux.Truncate))
        == (Linux.ReadWrite | Linux.DoNotFollow);

    internal static OpenArguments Read(in Notification call)
    {
        const int Creat = Linux.WriteOnly | Linux.Create | Linux.Truncate;
        unchecked
        {
            return (SystemCall)call.Number switch
            {
                SystemCall.Open => new(
                    Linux.WorkingDirectory,
                    call.Argument0,
                    (int)call.Argument1,
                    (int)call.Argument2
                ),
                SystemCall.Create => new(Linux.WorkingDirectory, call.Argument0, Creat, (int)call.Argument1),
                SystemCall.OpenAt => new((int)call.Argument0, call.Argument1, (int)call.Argument2, (int)call.Argument3),
                _ => ReadHow(call),
            };
        }
    }

    // The flags of openat2 are in the caller's memory, in a struct open_how. They are 0 if that is unreadable.
    private static OpenArguments ReadHow(in Notification call)
    {
        const ulong InRoot = 0x10;
        Span<ulong> how = stackalloc ulong[3];
        if (!CallListener.TryReadMemory(call.Process, call.Argument2, MemoryMarshal.AsBytes(how)))
        {
            how.Clear();
        }

        return unchecked(new((int)call.Argument0, call.Argument1, (int)how[0], (int)how[1], (how[2] & InRoot) != 0));
    }
}
