using System.Diagnostics;
using System.Net.Sockets;
using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Runs a shell command line that contains one <c>graft exec</c>.</summary>
internal sealed class TypedLine : IDisposable
{
    private readonly string _socket;
    private readonly Process _shell;

    /// <param name="node">The node that passes the connection to the supervisor.</param>
    /// <param name="directory">The working directory.</param>
    /// <param name="line">The command line, in which <c>$GRAFT</c> stands for <c>graft exec --</c>.</param>
    /// <param name="words">The positional parameters, <c>$1</c> and so on.</param>
    internal TypedLine(NodeDouble node, string directory, string line, params string[] words)
    {
        string tool = Path.Join(AppContext.BaseDirectory, "Graft.SupervisorProcess.dll");
        _socket = Path.Join(Path.GetTempPath(), $"graft-{Guid.NewGuid():N}");
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(_socket));
        OpenToAll(_socket);
        listener.Listen();

        // The shell splits $GRAFT only at line feeds, because a path may contain spaces.
        _shell = Process.Start(
            new ProcessStartInfo("sh", ["-c", $"IFS='\n'; {line}", "sh", .. words])
            {
                WorkingDirectory = directory,
                UseShellExecute = false,
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment = { ["WHO"] = "the client", ["GRAFT"] = $"dotnet\n{tool}\nexec\n{_socket}\n--" },
            }
        )!;
        Assert.True(listener.WaitForConnection(), "It didn't connect.");
        using Socket connection = listener.Accept();
        node.Execute(connection);
    }

    public void Dispose()
    {
        _shell.Kill();
        _shell.Dispose();
        File.Delete(_socket);
    }

    /// <summary>Lets other users connect to a socket.</summary>
    internal static void OpenToAll(string socket)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(socket, (UnixFileMode)0x1FF);
        }
    }

    internal string? ReadLine() => _shell.StandardOutput.ReadLine();

    internal void Type(string line)
    {
        _shell.StandardInput.WriteLine(line);
        _shell.StandardInput.Flush();
    }

    internal void Signal(int signal) => Linux.Call(SystemCall.Kill, _shell.Id, signal);

    internal int WaitForExitCode()
    {
        Assert.True(_shell.WaitForExit(HangLimit.Duration), "It runs on.");
        return _shell.ExitCode;
    }

    /// <summary>Reads standard output and standard error to the end.</summary>
    internal (string Output, string Errors) ReadAll() =>
        (_shell.StandardOutput.ReadToEnd(), _shell.StandardError.ReadToEnd());
}
