using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Graft.EndToEnd.Tests;

/// <summary>Reserves TCP ports for programs that bind them only minutes later, or again after a restart.</summary>
internal static class FreePorts
{
    // Below the ephemeral range, from which the OS could assign a port to any process.
    private const int First = 12_000;
    private const int Last = 32_000;

    // graft run --trial also listens on the two ports after the given one.
    private const int Step = 3;

    // A UDP socket on the same port number excludes the other test processes, and leaves the TCP port free.
    private static readonly ConcurrentBag<UdpClient> Reservations = [];
    private static int _previous = First - Step;

    /// <summary>Returns a free loopback address that no other test gets while this process runs.</summary>
    internal static IPEndPoint Reserve()
    {
        while (Interlocked.Add(ref _previous, Step) is <= Last and int port)
        {
            var address = new IPEndPoint(IPAddress.Loopback, port);
            if (TryReserve(address))
            {
                return address;
            }
        }

        throw new InvalidOperationException($"All ports from {First} to {Last} are in use.");
    }

    /// <summary>Reserves an address, unless it is reserved or in use.</summary>
    internal static bool TryReserve(IPEndPoint address)
    {
        try
        {
            Reservations.Add(new UdpClient(address));

            // The probe doesn't listen. A child process that is forked meanwhile holds a copy until it calls exec, and
            // only a listening copy would block the port (SO_REUSEADDR in socket(7)).
            using var probe = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(address);
            return true;
        }
        catch (SocketException taken)
            when (taken.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied)
        {
            return false;
        }
    }
}
