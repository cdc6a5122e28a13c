namespace Graft.Network.Tests.Codecs;

public sealed class NodeAddressTests
{
    [Theory]
    [InlineData("node-1.example:7000", "node-1.example", 7000)]
    [InlineData("127.0.0.1:0", "127.0.0.1", 0)]
    [InlineData("[::1]:65535", "::1", 65_535)]
    public void A_good_address_is_read_and_written_alike(string text, string host, int port)
    {
        Assert.Equal(new NodeAddress(host, port), NodeAddress.Parse(text));
        Assert.Equal(text, NodeAddress.Parse(text).ToString());
    }

    [Theory]
    [InlineData("n-1@host:7000", "n-1", "host:7000")]
    [InlineData("host:7000", "", "host:7000")]
    [InlineData("a b@host:7000", "", "a b@host:7000")]
    [InlineData("@host:7000", "", "@host:7000")]
    public void An_advertised_address_may_have_a_name_prefix(string text, string name, string address)
    {
        Assert.Equal((name, address), NodeAddress.Divide(text));
        Assert.Equal(
            address == "host:7000",
            NodeAddress.TryParse(text, out NodeAddress read, out _) && read == new NodeAddress("host", 7000)
        );
    }

    [Theory]
    [InlineData("", "empty")]
    [InlineData("host", "no port")]
    [InlineData("host:", "is not a valid port")]
    [InlineData("host:70000", "is not a valid port")]
    [InlineData("host:-1", "is not a valid port")]
    [InlineData("host:7 ", "is not a valid port")]
    [InlineData(":7000", "not a valid host name or IP address")]
    [InlineData("::1:7000", "must be in brackets")]
    [InlineData("[127.0.0.1]:7000", "not a valid host name or IP address")]
    [InlineData("ho st:7000", "not a valid host name or IP address")]
    [InlineData("http://host:7000", "not a valid host name or IP address")]
    public void An_invalid_address_is_rejected_with_the_reason(string text, string part)
    {
        Assert.False(NodeAddress.TryParse(text, out _, out string error));
        Assert.Contains(part, error, StringComparison.Ordinal);
        Assert.Throws<FormatException>(() => NodeAddress.Parse(text));
    }
}
