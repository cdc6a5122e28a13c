using System.Net;

namespace Graft.Run.Tests;

public sealed class TrustedProxiesTests
{
    [Theory]
    [InlineData("10.0.0.9", "10.0.0.9", true)]
    [InlineData("10.0.0.9", "10.0.0.8", false)]
    [InlineData("10.0.0.9", "::ffff:10.0.0.9", true)]
    [InlineData("::ffff:10.0.0.9", "10.0.0.9", true)]
    [InlineData("::ffff:10.0.0.0/104", "10.200.0.1", true)]
    [InlineData("10.0.0.0/8", "10.255.255.255", true)]
    [InlineData("10.0.0.0/8", "11.0.0.0", false)]
    [InlineData("172.16.0.0/12", "172.31.0.1", true)]
    [InlineData("172.16.0.0/12", "172.32.0.1", false)]
    [InlineData("0.0.0.0/0", "203.0.113.9", true)]
    [InlineData("0.0.0.0/0", "2001:db8::9", false)]
    [InlineData("2001:db8::/33", "2001:db8:7fff::1", true)]
    [InlineData("2001:db8::/33", "2001:db8:8000::1", false)]
    [InlineData("fe80::9", "fe80::9%3", true)]
    [InlineData("127.0.0.1", "::1", false)]
    public void A_proxy_is_known_by_its_address(string proxy, string caller, bool isKnown)
    {
        TrustedProxies proxies = TrustedProxies.Parse(["192.0.2.1", proxy]);

        Assert.Equal(isKnown, proxies.Contains(IPAddress.Parse(caller)));
    }

    [Fact]
    public void No_proxy_is_trusted_by_default()
    {
        Assert.False(TrustedProxies.None.Contains(IPAddress.Loopback));
        Assert.False(TrustedProxies.None.Contains(IPAddress.IPv6Loopback));
    }

    [Theory]
    [InlineData("", "Expected the proxy's IP address, such as 10.0.0.9, or a network, such as 10.0.0.0/24")]
    [InlineData("nginx", "Expected the proxy's IP address")]
    [InlineData("10.1", "Expected the proxy's IP address")]
    [InlineData("010.0.0.1", "Expected the proxy's IP address")]
    [InlineData("10.0.0.9:80", "Expected the proxy's IP address")]
    [InlineData("[::1]", "Expected the proxy's IP address")]
    [InlineData("10.0.0.0/33", "a number from 0 to 32")]
    [InlineData("10.0.0.0/", "a number from 0 to 32")]
    [InlineData("10.0.0.0/255.0.0.0", "a number from 0 to 32")]
    [InlineData("fd00::/129", "a number from 0 to 128")]
    [InlineData("10.0.0.9/8", "Use 10.0.0.9 for a single address, or 10.0.0.0/8 for the network")]
    public void An_invalid_address_is_rejected_with_the_input_and_a_hint(string text, string expected)
    {
        FormatException refused = Assert.Throws<FormatException>(() => TrustedProxies.Parse([text]));

        Assert.Contains($"'{text}'", refused.Message, StringComparison.Ordinal);
        Assert.Contains(expected, refused.Message, StringComparison.Ordinal);
    }
}
