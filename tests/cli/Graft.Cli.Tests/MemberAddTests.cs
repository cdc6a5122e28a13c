using System.CommandLine;
using System.CommandLine.Invocation;
using System.Net;
using System.Net.Sockets;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests how <c>graft member add</c> identifies a node that serves no HTTP, over real sockets.</summary>
public sealed class MemberAddTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task An_embedded_node_is_identified_by_its_handshake()
    {
        await using GraftNode node = await StartAsync("node");
        await using GraftNode other = await StartAsync("other");

        TestTerminal add = await new TestTerminal().ExpectAsync(
            6,
            ["member", "add", $"{other.Address}", "--yes", "-c", $"{node.Address}"]
        );

        Assert.Contains($"{other.Cluster}", add.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_add_that_is_canceled_during_the_handshake_reports_an_interruption()
    {
        await using GraftNode node = await StartAsync("node");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var interrupt = new CancellationTokenSource();
        string[] typed =
        [
            "member",
            "add",
            $"{listener.LocalEndpoint}",
            "-c",
            $"{node.Address}",
            "--timeout",
            HangLimit.Argument,
        ];
        ParseResult parsed = GraftProgram.Read(typed, new TestTerminal().Terminal).Typed;

        Task<int> add = ((AsynchronousCommandLineAction)parsed.Action!).InvokeAsync(parsed, interrupt.Token);
        using Socket http = await listener.AcceptSocketAsync(Cancellation);
        await http.ReceiveAsync(new byte[1024], Cancellation);
        await http.SendAsync("This is not HTTP.\r\n"u8.ToArray(), Cancellation);
        using Socket handshake = await listener.AcceptSocketAsync(Cancellation);
        await interrupt.CancelAsync();

        Assert.Equal(FailureCode.Interrupted, (await Assert.ThrowsAsync<FailureException>(() => add)).Failure.Code);
    }

    private async Task<GraftNode> StartAsync(string name)
    {
        var options = new NodeOptions
        {
            DataDirectory = Path.Join(_directory.FullName, name),
            Found = true,
            SegmentBytes = 1 << 20,
            CommandBytesMax = 1 << 10,
        };
        return await GraftNode.StartAsync(options, static _ => new OtherGroupsTests.Idle(), Cancellation);
    }
}
