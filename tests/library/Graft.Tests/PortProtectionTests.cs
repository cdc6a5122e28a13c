using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>Beyond loopback, a node needs a secret and TLS, or an opt-out for each.</summary>
[Collection(nameof(PortProtectionTests))]
[CollectionDefinition(nameof(PortProtectionTests), DisableParallelization = true)]
public sealed class PortProtectionTests
{
    private const string Anonymous = nameof(NodeOptions.AllowAnonymousBeyondLoopback);
    private const string NoTls = nameof(NodeOptions.AllowNoTls);

    [Theory]
    [InlineData("127.0.0.1:1", "", "")]
    [InlineData("[::1]:1", "", "")]
    [InlineData("localhost:1", "", "")]
    [InlineData("0.0.0.0:1", "", $"{Anonymous} {NoTls}")]
    [InlineData("[::]:1", "secret", NoTls)]
    [InlineData("192.0.2.1:1", "tls", Anonymous)]
    [InlineData("node.example:1", "anonymous", NoTls)]
    [InlineData("node.example:1", "plaintext", Anonymous)]
    [InlineData("0.0.0.0:1", "secret tls", "")]
    [InlineData("0.0.0.0:1", "secret plaintext", "")]
    [InlineData("0.0.0.0:1", "anonymous tls", "")]
    [InlineData("0.0.0.0:1", "anonymous plaintext", "")]
    public void Each_missing_protection_needs_its_own_opt_out(string listen, string given, string expected)
    {
        string[] words = given.Split(' ');
        NodeOptions options = OptionsAt(listen);
        options.SecretFile = words.Contains("secret") ? "secret" : null;
        options.Tls = words.Contains("tls") ? new TlsOptions { CertificatePath = "node.pem" } : null;
        options.AllowAnonymousBeyondLoopback = words.Contains("anonymous");
        options.AllowNoTls = words.Contains("plaintext");

        Assert.Equal(expected, ListSuggestedOptOuts(options));
    }

    [Theory]
    [InlineData("GRAFT_ALLOW_NO_TLS", "true", Anonymous)]
    [InlineData("GRAFT_ALLOW_NO_TLS", "1", Anonymous)]
    [InlineData("GRAFT_ALLOW_ANONYMOUS", "True", NoTls)]
    [InlineData("GRAFT_ALLOW_ANONYMOUS", "false", $"{Anonymous} {NoTls}")]
    [InlineData("GRAFT_ALLOW_NO_TLS", "0", $"{Anonymous} {NoTls}")]
    [InlineData("GRAFT_ALLOW_NO_TLS", "", $"{Anonymous} {NoTls}")]
    public void A_variable_opts_out_unless_the_option_is_set(string variable, string value, string expected)
    {
        Environment.SetEnvironmentVariable(variable, value);
        try
        {
            NodeOptions overridden = OptionsAt("0.0.0.0:1");
            (overridden.AllowAnonymousBeyondLoopback, overridden.AllowNoTls) = (false, false);

            Assert.Equal(expected, ListSuggestedOptOuts(OptionsAt("0.0.0.0:1")));
            Assert.Equal($"{Anonymous} {NoTls}", ListSuggestedOptOuts(overridden));
        }
        finally
        {
            Environment.SetEnvironmentVariable(variable, null);
        }
    }

    // The seams replace the two options, so setting them protects nothing.
    [Fact]
    public async Task Seams_with_real_sockets_need_their_own_guard_and_certificate()
    {
        NodeOptions options = OptionsAt("192.0.2.1:1");
        (options.SecretFile, options.Tls) = ("secret", new TlsOptions { CertificatePath = "node.pem" });
        var seams = new NodeSeams
        {
            Disk = new MemoryDisk(),
            Time = TimeProvider.System,
            Seed = 1,
            Network = new SocketNetwork(),
        };

        ArgumentException refused = await Assert.ThrowsAsync<ArgumentException>(() =>
            GraftNode.StartAsync(options, seams, static _ => new TestMachine(), TestContext.Current.CancellationToken)
        );

        Assert.Contains(Anonymous, refused.Message, StringComparison.Ordinal);
        Assert.Contains(NoTls, refused.Message, StringComparison.Ordinal);
    }

    private static NodeOptions OptionsAt(string listen) =>
        new()
        {
            DataDirectory = "data",
            Listen = NodeAddress.Parse(listen),
            Advertised = new NodeAddress("node.example", 1),
        };

    private static string ListSuggestedOptOuts(NodeOptions options)
    {
        string message = Record.Exception(() => options.Validate())?.Message ?? "";
        return string.Join(
            ' ',
            ((string[])[Anonymous, NoTls]).Where(name => message.Contains(name, StringComparison.Ordinal))
        );
    }
}
