using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>
/// The client side of <c>graft exec</c>. Sends the command to the supervisor, and acts as the command's proxy until the
/// command exits.
/// </summary>
internal sealed class ExecCall : IDisposable
{
    // The command runs in a separate session, where the SIGTSTP from Ctrl+Z cannot stop it, so we send SIGSTOP instead.
    private const byte TerminalStop = 20;
    private const byte Stop = 19;

    // SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGCONT, SIGTSTP and SIGWINCH.
    private static readonly byte[] Signals = [1, 2, 3, Linux.Terminate, 18, TerminalStop, 28];

    private readonly Socket _node = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private volatile int _passed;

    /// <param name="node">The path of the node's exec socket.</param>
    /// <exception cref="SocketException">The node is not reachable.</exception>
    internal ExecCall(string node) => _node.Connect(new UnixDomainSocketEndPoint(node));

    public void Dispose() => _node.Dispose();

    /// <summary>
    /// Runs the command that follows this process's first <c>--</c> argument alongside the application.
    /// </summary>
    /// <param name="consent">The cases in which the command may run in place of the application.</param>
    /// <exception cref="IOException">The application was stopped, which also stopped the command.</exception>
    internal ExecReply Run(ExecConsent consent = ExecConsent.None)
    {
        byte[] response = Receive(1);
        if (response is [(byte)ExecOutcome.Offered])
        {
            _node.Send([(byte)consent]);
            response = Receive(1);
        }

        PosixSignalRegistration[] signals = [];
        if (response is [(byte)ExecOutcome.Asked])
        {
            ExecRequest.Send(_node);
            signals = [.. Signals.Select(ForwardSignal)];
            response = [];
        }

        var reply = ExecReply.Decode([.. response, .. Receive(int.MaxValue)]);
        Array.ForEach(signals, static each => each.Dispose());
        if (reply.ExitCode == 128 + _passed)
        {
            // Exit with the same signal, because a shell continues a loop unless Ctrl+C has killed this process too.
            Linux.EndBy(_passed);
        }

        return reply;
    }

    // Reads the given number of bytes, or fewer if the connection closes.
    private byte[] Receive(int count)
    {
        using var all = new MemoryStream();
        byte[] part = new byte[Math.Min(count, 4096)];
        try
        {
            while (all.Length < count && _node.Receive(part) is > 0 and int length)
            {
                all.Write(part, 0, length);
            }
        }
        catch (SocketException)
        {
            // The caller interprets the bytes received so far.
        }

        return all.ToArray();
    }

    // Forwards a signal for the command to handle, while this process keeps waiting. Only Ctrl+Z stops both.
    private PosixSignalRegistration ForwardSignal(byte signal) =>
        PosixSignalRegistration.Create((PosixSignal)signal, context =>
        {
            byte sent = signal == TerminalStop ? Stop : signal;
            context.Cancel = true;
            _passed = sent;
            try
            {
                _node.Send([sent]);
            }
            catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
            {
                // The command has just exited.
            }

            if (sent == Stop)
            {
                Linux.Call(SystemCall.Kill, Environment.ProcessId, Stop);
            }
        });
}
