using System.Buffers.Binary;
using System.Net.Sockets;

namespace Graft.Run.Supervisor;

/// <summary>The supervisor's connection to a <c>graft exec</c> process that is waiting for its command.</summary>
/// <param name="connection">
/// The socket over which that process sends its command and signals, and receives the outcome.
/// </param>
internal sealed class ExecClient(Socket connection) : IDisposable
{
    private const uint Root = 0;

    public void Dispose() => connection.Dispose();

    /// <summary>Receives the command, which will run as the application's user.</summary>
    /// <param name="findDatabase">Returns the path of the database that a file belongs to, or null.</param>
    /// <exception cref="IOException">The command cannot run. The message gives the reason.</exception>
    internal Launch Receive(Func<FileIdentity, string?> findDatabase)
    {
        uint user = FindUser();
        uint own = (uint)Linux.Call(SystemCall.User);
        string name = Environment.UserName;
        if (user != own && user != Root)
        {
            throw new IOException(
                $"Permission denied: the application runs as {name}, so only "
                    + $"{name}{(own == Root ? "" : " and root")} can use graft exec."
                    + $" Run the same command with sudo -u {name}."
            );
        }

        connection.Send([(byte)ExecOutcome.Asked]);
        Launch launch = ExecRequest.Receive(connection, findDatabase);
        if (!Linux.MayEnter(launch.Directory))
        {
            launch.Dispose();
            throw new IOException(
                $"The command runs as {name}, who can't access the current directory. "
                    + "Run graft exec from the application's directory."
            );
        }

        return user == own
            ? launch
            : launch with
            {
                Variables = ProgramVariables.Join(launch.Variables, Launch.ReadOwnVariables()),
            };
    }

    /// <summary>
    /// Waits for the next signal to forward to the command. Returns false if the client has disconnected.
    /// </summary>
    internal bool TryReadSignal(out int signal)
    {
        Span<byte> next = stackalloc byte[1];
        try
        {
            bool isConnected = connection.Receive(next) > 0;
            signal = next[0];
            return isConnected;
        }
        catch (SocketException)
        {
            signal = 0;
            return false;
        }
    }

    /// <summary>Sends the outcome, if the client is still connected, and shuts down the connection.</summary>
    internal void Reply(ExecReply reply)
    {
        try
        {
            connection.Send(reply.Encode());
            connection.Shutdown(SocketShutdown.Both);
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The client has disconnected.
        }
    }

    // Reads SO_PEERCRED (unix(7)): the client's process, user and group at the time it connected to the node.
    private uint FindUser()
    {
        const int SocketLevel = 1;
        const int PeerCredentials = 17;
        Span<byte> credentials = stackalloc byte[12];
        connection.GetRawSocketOption(SocketLevel, PeerCredentials, credentials);
        return BinaryPrimitives.ReadUInt32LittleEndian(credentials[4..]);
    }
}
