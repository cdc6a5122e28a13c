namespace Graft.Run.Supervisor;

/// <summary>The file that keeps descriptor numbers of the application occupied.</summary>
/// <remarks>
/// Installing it over a descriptor closes that file and releases its locks (do_dup2 in fs/file.c), but the number is
/// never free. The placeholder is the read end of a pipe, which has a unique inode and rejects writes.
/// </remarks>
/// <param name="listener">The source of the calls.</param>
internal sealed unsafe class Placeholder(CallListener listener)
{
    private readonly (int Descriptor, FileIdentity Identity) _pipe = CreatePipe();

    /// <summary>Gives a number to the placeholder, in the process of a call that stays suspended.</summary>
    internal bool TryInstall(ulong call, int number) =>
        listener.AddDescriptor(call, _pipe.Descriptor, number, Linux.CloseOnExecute, isResponse: false) == 0;

    internal bool IsAt(int thread, int number) =>
        ProcessFolder.TryExamine(thread, number, out FileStatus file) && file.Identity == _pipe.Identity;

    private static (int Descriptor, FileIdentity Identity) CreatePipe()
    {
        int* ends = stackalloc int[2];
        if (Linux.Call(SystemCall.Pipe, (nint)ends, Linux.CloseOnExecute) != 0)
        {
            throw new IOException($"Could not create a pipe: {Linux.Describe(Linux.Error)}.");
        }

        Linux.Call(SystemCall.Close, ends[1]);
        return (ends[0], Linux.Examine(ends[0]).Identity);
    }
}
