using System.Net;
using System.Net.Sockets;
using Graft.Network;

namespace Graft;

/// <summary>Resolves <see cref="NodeOptions.Peers"/> to the addresses of individual nodes.</summary>
internal sealed class PeerDiscovery(NodeOptions options, INetwork network)
{
    /// <summary>The number of nodes that must be waiting before one of them bootstraps a cluster.</summary>
    internal int Expected => options.ExpectedPeers;

    /// <summary>Returns the peers' current addresses.</summary>
    /// <returns>The addresses, and the errors of the names that could not be resolved, or an empty string.</returns>
    internal async Task<(NodeAddress[] Addresses, string Errors)> ResolveAsync(CancellationToken cancellation)
    {
        List<NodeAddress> addresses = [];
        List<string> errors = [];
        foreach (NodeAddress peer in options.Peers)
        {
            try
            {
                addresses.AddRange(await ExpandAsync(peer, cancellation));
            }
            catch (IOException failure)
            {
                errors.Add(failure.Message);
            }
        }

        return ([.. addresses.Distinct()], string.Join(' ', errors));
    }

    /// <summary>Returns the current addresses of all peers. Seeds don't count, because they may omit members.</summary>
    internal async Task<NodeAddress[]> ListAsync(CancellationToken cancellation) =>
        options.Peers.Count > 0 ? (await ResolveAsync(cancellation)).Addresses : [];

    /// <summary>Returns the current addresses of the peers other than this node.</summary>
    internal async Task<NodeAddress[]> FindOthersAsync(CancellationToken cancellation)
    {
        List<NodeAddress> others = [];
        foreach (NodeAddress address in (await ResolveAsync(cancellation)).Addresses)
        {
            if (address != options.Advertised && !await IsOwnAsync(address, cancellation))
            {
                others.Add(address);
            }
        }

        return [.. others];
    }

    /// <summary>Returns the peer address that reaches this node, or null if there is none at the moment.</summary>
    /// <exception cref="ArgumentException">Several peers are addresses of this node.</exception>
    internal async Task<NodeAddress?> FindOwnAsync(CancellationToken cancellation)
    {
        List<NodeAddress> own = [];
        foreach (NodeAddress peer in options.Peers)
        {
            try
            {
                // One name may have an IPv4 and an IPv6 address of this machine, and either will do.
                foreach (NodeAddress address in await ExpandAsync(peer, cancellation))
                {
                    if (await IsOwnAsync(address, cancellation))
                    {
                        // The hosts file may map the machine's own name to an address such as 127.0.1.1.
                        own.Add(address.IsLoopback ? peer : address);
                        break;
                    }
                }
            }
            catch (IOException)
            {
                // The name of a node that is down may be unknown.
            }
        }

        return own.Count switch
        {
            0 => null,
            1 => own[0],
            _ => throw new ArgumentException(
                $"Advertised must be set, because several Peers are addresses of this node: {string.Join(", ", own)}.",
                paramName: null
            ),
        };
    }

    // Without BootstrapExpect, names are kept, so that TLS can verify them.
    private async Task<NodeAddress[]> ExpandAsync(NodeAddress peer, CancellationToken cancellation)
    {
        if (options.BootstrapExpect == 0)
        {
            return [peer];
        }

        IReadOnlyList<string> hosts = await network.ResolveAllAsync(peer.Host, cancellation);
        return
        [
            .. hosts.Where(IsReachableFamily).Order(StringComparer.Ordinal).Select(host => peer with { Host = host }),
        ];
    }

    // The peers listen as this node does. A listener on an IPv4 address accepts no IPv6 connections.
    private bool IsReachableFamily(string host) =>
        !IsFamily(options.Listen.Host, AddressFamily.InterNetwork) || !IsFamily(host, AddressFamily.InterNetworkV6);

    private static bool IsFamily(string host, AddressFamily family) =>
        IPAddress.TryParse(host, out IPAddress? address) && address.AddressFamily == family;

    // A socket can be bound only to an address of this machine.
    private async Task<bool> IsOwnAsync(NodeAddress address, CancellationToken cancellation)
    {
        if (!options.Listen.IsAny || address.Port != options.Listen.Port)
        {
            return address == options.Listen;
        }

        try
        {
            await using IListener listener = await network.ListenAsync(address with { Port = 0 }, cancellation);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
