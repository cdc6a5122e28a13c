namespace Graft.Run.Tests;

public sealed class ListenRuleTests
{
    [Theory]
    [InlineData(":8000=8001", null, 8000, 8001)]
    [InlineData("127.0.0.1:80=3000", "127.0.0.1", 80, 3000)]
    [InlineData("[::]:80=3000", "::", 80, 3000)]
    [InlineData(":0=1", null, 0, 1)]
    public void A_rule_names_an_address_a_port_and_the_port_of_the_program(
        string text,
        string? address,
        int port,
        int programPort
    )
    {
        ListenRule rule = ListenRule.Parse(text);

        Assert.Equal((address, port, programPort), (rule.Address?.ToString(), rule.Port, rule.ProgramPort));
        Assert.Equal(text, rule.ToString());
    }

    [Theory]
    [InlineData("", "[HOST]:PUBLIC_PORT=APP_PORT")]
    [InlineData("8000", "[HOST]:PUBLIC_PORT=APP_PORT")]
    [InlineData("8000=8001", "[HOST]:PUBLIC_PORT=APP_PORT")]
    [InlineData(":8000", "[HOST]:PUBLIC_PORT=APP_PORT")]
    [InlineData(":8000=", "a number from 1 to 65535")]
    [InlineData(":=8001", "a number from 0 to 65535")]
    [InlineData(":8000=0", "a number from 1 to 65535")]
    [InlineData(":65536=1", "a number from 0 to 65535")]
    [InlineData(":-1=1", "a number from 0 to 65535")]
    [InlineData(":8000=8001=9", "a number from 0 to 65535")]
    [InlineData("example.com:80=3000", "an IP address of this machine")]
    [InlineData("::1:80=3000", "an IP address of this machine")]
    [InlineData("[127.0.0.1]:80=3000", "an IP address of this machine")]
    public void An_invalid_rule_is_rejected_with_the_input_and_format(string text, string expected)
    {
        FormatException refused = Assert.Throws<FormatException>(() => ListenRule.Parse(text));

        Assert.Contains($"'{text}'", refused.Message, StringComparison.Ordinal);
        Assert.Contains(expected, refused.Message, StringComparison.Ordinal);
    }
}
