using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Finds this machine's address in the cluster's address list, so that the same command can start every machine.
/// </summary>
internal static class OwnAddress
{
    /// <exception cref="FailureException">None of the addresses belongs to this machine, or several do.</exception>
    internal static NodeAddress Find(IReadOnlyList<NodeAddress> listed)
    {
        NodeAddress[] found = FindAll(listed);
        return found is [var one]
            ? one
            : throw new FailureException(
                new Failure(
                    FailureCode.Usage,
                    found.Length == 0
                        ? "none of the addresses in -c belongs to this machine"
                        : $"{found.Length} of the addresses in -c belong to this machine, but this command "
                            + "runs only one node"
                )
                {
                    Facts = ["specify this node's address as the first argument of graft run"],
                    Hints =
                    [
                        $"graft run {(found.Length == 0 ? "HOST:PORT" : found[0])} -c {string.Join(',', listed)} ...",
                    ],
                }
            );
    }

    /// <summary>Returns this machine's address with the given port, or null unless exactly one is listed.</summary>
    internal static NodeAddress? FindOnPort(IEnumerable<NodeAddress> listed, int port) =>
        FindAll(listed.Where(each => each.Port == port)) is [var one] ? one : null;

    private static NodeAddress[] FindAll(IEnumerable<NodeAddress> listed)
    {
        var own = NetworkInterface
            .GetAllNetworkInterfaces()
            .SelectMany(static card => card.GetIPProperties().UnicastAddresses)
            .Select(static address => address.Address)
            .ToHashSet();
        return [.. listed.Where(each => Resolve(each.Host).Any(own.Contains))];
    }

    private static IPAddress[] Resolve(string host)
    {
        try
        {
            return IPAddress.TryParse(host, out IPAddress? address) ? [address] : Dns.GetHostAddresses(host);
        }
        catch (SocketException)
        {
            // Another machine's name may not resolve yet.
            return [];
        }
    }
}
