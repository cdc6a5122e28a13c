namespace Graft.Server.Tests;

public sealed class SessionTicketTests
{
    // Nodes of all versions and platforms must accept each other's tickets.
    [Fact]
    public void The_signing_key_of_a_long_secret_is_its_HKDF() =>
        Assert.Equal(
            "316a7ce448c4467d78a46cf047246e1b24f2f36726cc5b052595c73448b384b2",
            Convert.ToHexStringLower(SessionTicket.KeyOf(new string('s', 3000)))
        );
}
