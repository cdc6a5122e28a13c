using System.Net;
using System.Net.Sockets;

namespace Graft.Bench;

/// <summary>Finds free ports for servers that need to know their ports before they start.</summary>
internal static class FreePorts
{
    /// <summary>
    /// Binds all ports at once, so that they differ, and releases them. If another process takes one in the meantime,
    /// the server's start fails with an error.
    /// </summary>
    internal static int[] Find(int count)
    {
        TcpListener[] listeners =
        [
            .. Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0)),
        ];
        try
        {
            Array.ForEach(listeners, static listener => listener.Start());
            return [.. listeners.Select(static listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        }
        finally
        {
            Array.ForEach(listeners, static listener => listener.Dispose());
        }
    }
}
