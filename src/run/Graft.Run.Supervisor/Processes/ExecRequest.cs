using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>
/// Transfers the command after <c>graft exec --</c> from that process to the supervisor: the arguments and environment
/// as raw bytes, and then the open file descriptors.
/// </summary>
/// <remarks>
/// The files' identities are sent first, so that the supervisor can reject a descriptor of a database. The command's
/// writes to such a descriptor would not be intercepted.
/// </remarks>
internal static class ExecRequest
{
    private const int FileCount = 3;

    // More than Linux accepts for the arguments or environment of a new process, unless the stack size is unlimited.
    private const int TextMax = 64 << 20;

    /// <summary>Sends this process's command, with its stdin, stdout, stderr and working directory.</summary>
    internal static void Send(Socket to)
    {
        byte[] commandLine = File.ReadAllBytes("/proc/self/cmdline");
        byte[] command = commandLine[(commandLine.AsSpan().IndexOf("\0--\0"u8) + 4)..];
        byte[] variables = File.ReadAllBytes("/proc/self/environ");
        int[] files = [FindFile(0), FindFile(1), FindFile(2), Linux.Open(".", Linux.PathOnly)];
        var head = new Head
        {
            Input = Linux.Examine(files[0]).Identity,
            Output = Linux.Examine(files[1]).Identity,
            Errors = Linux.Examine(files[2]).Identity,
            CommandLength = command.Length,
            VariablesLength = variables.Length,
        };
        try
        {
            to.Send(MemoryMarshal.AsBytes(new ReadOnlySpan<Head>(in head)));
            to.Send(command);
            to.Send(variables);
            _ = PassedFiles.Send((int)to.Handle, [0], files);
        }
        catch (SocketException)
        {
            // The supervisor has exited or rejected the command. The outcome reports which.
        }
    }

    /// <summary>Receives a command.</summary>
    /// <param name="from">The connection to the <c>graft exec</c> process.</param>
    /// <param name="findDatabase">Returns the path of the database that a file belongs to, or null.</param>
    /// <exception cref="IOException">The command cannot run. The message gives the reason.</exception>
    internal static Launch Receive(Socket from, Func<FileIdentity, string?> findDatabase)
    {
        Head head = default;
        Fill(from, MemoryMarshal.AsBytes(new Span<Head>(ref head)));
        if (head is not { CommandLength: > 0 and < TextMax, VariablesLength: >= 0 and < TextMax })
        {
            throw new IOException("Missing command. Put it after --.");
        }

        byte[] command = new byte[head.CommandLength];
        byte[] variables = new byte[head.VariablesLength];
        Fill(from, command);
        Fill(from, variables);
        Refuse("stdin", findDatabase(head.Input));
        Refuse("stdout", findDatabase(head.Output));
        Refuse("stderr", findDatabase(head.Errors));
        int[] files = new int[PassedFiles.CountMax];
        nint received = PassedFiles.Receive((int)from.Handle, new byte[1], files, flags: 0);
        var launch = new Launch(Launch.Split(command), Launch.Split(variables), files[^1], files[..FileCount]);
        if (received <= 0 || files.Contains(-1))
        {
            launch.Dispose();
            throw new IOException(
                "The supervisor did not receive the command's file descriptors, and may have reached its limit for "
                    + "open files (LimitNOFILE)."
            );
        }

        return launch with
        {
            Directory = MoveToOwnMount(launch.Directory),
        };
    }

    // Renames and links between two mounts fail (rename(2)), and a service's sandbox has its own copy of each mount.
    // The passed descriptor stays if the sandbox hides the directory or makes it read-only.
    private static unsafe int MoveToOwnMount(int directory)
    {
        const int ReadOnly = 1;
        Span<byte> link = stackalloc byte[ProcessFolder.PathMax];
        Span<byte> path = stackalloc byte[CallerPath.LengthMax];
        ProcessFolder.WritePath(link, Environment.ProcessId, "/fd/"u8, directory);
        if (Linux.ReadLink(link, path) < 0)
        {
            return directory;
        }

        fixed (byte* text = path)
        {
            int own = (int)Linux.Call(SystemCall.Open, (nint)text, Linux.PathOnly | Linux.CloseOnExecute);
            bool isEquivalent =
                own >= 0
                && Linux.Examine(own).Identity == Linux.Examine(directory).Identity
                && (Linux.ReadMountFlags(own) & ReadOnly) == 0;
            Linux.Call(SystemCall.Close, isEquivalent ? directory : own);
            return isEquivalent ? own : directory;
        }
    }

    // A closed standard descriptor may have been reused by the runtime, whose own files are close-on-exec. Use
    // /dev/null in that case.
    private static int FindFile(int descriptor)
    {
        const int GetFlags = 1;
        const int ReadWrite = 2;
        return Linux.Call(SystemCall.FileControl, descriptor, GetFlags) == 0
            ? descriptor
            : Linux.Open("/dev/null", ReadWrite);
    }

    private static void Fill(Socket from, Span<byte> to)
    {
        while (!to.IsEmpty)
        {
            int received = from.Receive(to);
            to =
                received > 0
                    ? to[received..]
                    : throw new IOException("The graft exec process disconnected before sending the whole command.");
        }
    }

    private static void Refuse(string stream, string? database)
    {
        if (database is not null)
        {
            throw new IOException(
                $"The command's {stream} is redirected to a file of the database {database}, which only SQLite may "
                    + "open. Use another file."
            );
        }
    }

    private struct Head
    {
        internal FileIdentity Input;
        internal FileIdentity Output;
        internal FileIdentity Errors;
        internal int CommandLength;
        internal int VariablesLength;
    }
}
