using System.Net;
using System.Net.Sockets;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests the reservation of ports.</summary>
public sealed class FreePortsTests
{
    [Fact]
    public void A_reserved_port_can_be_listened_on_but_not_reserved_again()
    {
        IPEndPoint address = FreePorts.Reserve();

        Assert.False(FreePorts.TryReserve(address));
        using var listener = new TcpListener(address);
        listener.Start();
    }

    [Fact]
    public void A_port_with_a_listener_is_not_reserved()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();

        Assert.False(FreePorts.TryReserve((IPEndPoint)listener.LocalEndpoint));
    }
}
