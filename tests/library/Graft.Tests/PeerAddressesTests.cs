using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Tests which address is dialed when the log and the peer itself report different ones.</summary>
public sealed class PeerAddressesTests
{
    private static readonly NodeId Node = new(2);
    private static readonly NodeAddress Before = MemoryCluster.At("before");
    private static readonly NodeAddress Now = MemoryCluster.At("now");

    private readonly PeerAddresses _addresses = new();

    // At startup the log is replayed, possibly long after the peer has announced its address.
    [Fact]
    public void A_peers_own_address_takes_precedence_over_the_log()
    {
        _addresses.RecordAdvertised(Node, Now);

        _addresses.RecordLogged(Node, Before);

        Assert.Equal(Now, _addresses.Find(Node));
    }

    [Fact]
    public void A_failed_connection_switches_to_the_other_address()
    {
        _addresses.RecordAdvertised(Node, Before);
        _addresses.RecordLogged(Node, Now);
        var tried = new List<NodeAddress?>();

        for (int i = 0; i < 3; i++)
        {
            tried.Add(_addresses.Find(Node));
            _addresses.Miss(Node, $"{tried[^1]}");
        }

        Assert.Equal([Before, Now, Before], tried);
    }

    [Fact]
    public void A_newly_announced_address_survives_an_older_failure()
    {
        _addresses.RecordLogged(Node, Before);
        _addresses.RecordAdvertised(Node, Before);
        _addresses.RecordAdvertised(Node, Now);

        // A connection attempt that started earlier fails.
        _addresses.Miss(Node, $"{Before}");

        Assert.Equal(Now, _addresses.Find(Node));
    }

    [Fact]
    public void Non_members_cannot_crowd_out_a_members_address()
    {
        for (ulong id = 10; id < 10_000; id++)
        {
            _addresses.RecordAdvertised(new NodeId(id), Before);
        }

        _addresses.RecordLogged(Node, Before);
        _addresses.RecordAdvertised(Node, Now);

        Assert.Null(_addresses.Find(new NodeId(9_999)));
        Assert.Equal(Now, _addresses.Find(Node));
    }
}
