namespace Graft.Cli.Tests;

/// <summary>Tests <c>graft doctor</c> with TLS options that don't match the cluster's.</summary>
public sealed class DoctorTlsTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true, false, "add --ca FILE")]
    [InlineData(true, true, "specify its certificate authority with --ca FILE")]
    [InlineData(false, true, "remove --tls")]
    public async Task A_failed_handshake_is_reported_with_its_remedy(bool nodeUsesTls, bool usesTls, string remedy)
    {
        await using var cluster = new FaultCluster();
        await (nodeUsesTls ? cluster.FormWithTlsAsync() : cluster.FormAsync(1));
        string[] command = ["doctor", "--json", "-c", $"{cluster[0].Address}"];
        string[] flags = usesTls ? ["--tls"] : [];
        (int code, string output) = (0, "");

        // On a slow machine, the command can time out before the handshake fails.
        await cluster.UntilAsync(async () =>
        {
            var terminal = new TestTerminal();
            terminal.Variables["GRAFT_TIMEOUT"] = $"{(long)cluster.Timeout.TotalMilliseconds}ms";
            code = await terminal.RunAsync([.. command, .. flags]);
            output = terminal.Out;
            return output.Contains(remedy, StringComparison.Ordinal);
        });

        Assert.Equal((int)FailureCode.Findings, code);
        Assert.DoesNotContain("no node is responding", output, StringComparison.Ordinal);
        Assert.DoesNotContain("graft start", output, StringComparison.Ordinal);
    }
}
