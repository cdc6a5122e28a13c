using System.Net.Sockets;
using System.Security.Authentication;

namespace Graft.Network;

/// <summary>Classifies the exceptions that only indicate a lost connection.</summary>
internal static class ConnectionFaults
{
    /// <summary>
    /// Returns whether an exception indicates a lost connection. A pipe that is completed or aborted during a read
    /// throws <see cref="InvalidOperationException"/> or <see cref="ObjectDisposedException"/>, and a canceled one
    /// throws <see cref="OperationCanceledException"/>.
    /// </summary>
    internal static bool Is(Exception exception) =>
        exception
            is IOException
                or SocketException
                or AuthenticationException
                or OperationCanceledException
                or InvalidOperationException;

    /// <summary>
    /// Wraps any exception from opening a connection in an <see cref="IOException"/>. Opening runs third-party code on
    /// untrusted input, such as a certificate, so an exception must fail only that connection.
    /// </summary>
    internal static IOException NotOpened(Exception exception) =>
        new($"{exception.GetType().Name}: {exception.Message}", exception);

    /// <summary>Calls <see cref="IConnection.OpenAsync"/> and wraps unexpected exceptions.</summary>
    /// <exception cref="IOException">The connection could not be established.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    internal static async ValueTask OpenAsync(IConnection connection, CancellationToken cancellation)
    {
        try
        {
            await connection.OpenAsync(cancellation);
        }
        catch (Exception exception) when (!Is(exception))
        {
            throw NotOpened(exception);
        }
    }
}
