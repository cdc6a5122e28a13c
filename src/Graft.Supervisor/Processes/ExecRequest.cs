using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Graft.Supervisor;

/// <summary>
/// Transfers the command after <c>graft exec --</c> from that process to the supervisor: the arguments and environment
/// as raw bytes, and then the open file descriptors.
/// </summary>
/// <remarks>
/// The files' identities are sent first. Closing any descriptor of a database would release the supervisor's locks, so
/// it must never receive one.
/// </remarks>
internal static class ExecRequest
{
    private const int FileCount = 3;

    // More than Linux accepts for a new process, unless its stack is unlimited.
    private const int TextMax = 64 << 20;

    /// <summary>Sends this process's command, with its stdin, stdout, stderr and working directory.</summary>
    internal static void Send(Socket to)
    {
        byte[] typed = File.ReadAllBytes("/proc/self/cmdline");
        byte[] command = typed[(typed.AsSpan().IndexOf("\0--\0"u8) + 4)..];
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
            throw new IOException("There is no command behind --.");
        }

        byte[] command = new byte[head.CommandLength];
        byte[] variables = new byte[head.VariablesLength];
        Fill(from, command);
        Fill(from, variables);
        Refuse("input", findDatabase(head.Input));
        Refuse("output", findDatabase(head.Output));
        Refuse("error output", findDatabase(head.Errors));
        int[] files = new int[PassedFiles.CountMax];
        nint received = PassedFiles.Receive((int)from.Handle, new byte[1], files, flags: 0);
        var launch = new Launch(Launch.Split(command), Launch.Split(variables), files[^1], files[..FileCount]);
        if (received <= 0 || files.Contains(-1))
        {
            launch.Dispose();
            throw new IOException("Its open files didn't arrive. The supervisor may have too many open (LimitNOFILE).");
        }

        return launch;
    }

    // A closed standard descriptor may have been reused by the runtime, whose own files are close-on-exec. Use
    // /dev/null in that case.
    private static int FindFile(int place)
    {
        const int GetFlags = 1;
        const int ReadWrite = 2;
        return Linux.Call(SystemCall.FileControl, place, GetFlags) == 0 ? place : Linux.Open("/dev/null", ReadWrite);
    }

    private static void Fill(Socket from, Span<byte> to)
    {
        while (!to.IsEmpty)
        {
            int received = from.Receive(to);
            to = received > 0 ? to[received..] : throw new IOException("The process that was typed has ended.");
        }
    }

    private static void Refuse(string place, string? database)
    {
        if (database is not null)
        {
            throw new IOException(
                $"Its {place} is a file of the database {database}, which only SQLite may open. Use another file."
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
