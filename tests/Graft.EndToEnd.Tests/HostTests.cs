using System.Net;
using System.Net.Sockets;
using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Checks the messages and exit code of a host whose node fails to start.</summary>
[Trait("Tier", "All")]
public sealed class HostTests : IAsyncDisposable
{
    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private readonly string _root = Directory.CreateTempSubdirectory("graft-host-").FullName;
    private ExampleProcess? _process;

    [Theory]
    [InlineData(
        "Counter",
        "--Graft:Listen",
        "127.0.0.1:0",
        "DataDirectory must be set to the directory for the log and snapshots."
    )]
    [InlineData("Counter", "--Graft:DataDirektory", "data", "Did you mean DataDirectory?")]
    [InlineData(
        "KeyValue",
        "--Graft:Listen",
        "127.0.0.1:0",
        "DataDirectory must be set to the directory for the log and snapshots."
    )]
    public async Task Invalid_options_exit_with_1(string example, string option, string value, string sentence)
    {
        string said = await EndsAsync(example, 1, option, value, "--urls", "http://127.0.0.1:0");

        Assert.Contains("The node failed to start. ", said, StringComparison.Ordinal);
        Assert.Contains(sentence, said, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", said, StringComparison.Ordinal);
        Assert.InRange(
            said.IndexOf("Application started", StringComparison.Ordinal),
            0,
            said.IndexOf("Application is shutting down", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task An_empty_directory_without_Found_creates_no_cluster_and_the_host_exits_with_1()
    {
        string said = await EndsAsync("Counter", 1, "--Graft:DataDirectory", _root);

        Assert.Contains("set the Found option to true", said, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_port_in_use_is_reported_and_the_host_exits_with_1()
    {
        using var holder = new TcpListener(IPAddress.Loopback, 0);
        holder.Start();

        string said = await EndsAsync(
            "Counter",
            1,
            "--Graft:DataDirectory",
            _root,
            "--Graft:Found=true",
            "--Graft:Listen",
            $"{holder.LocalEndpoint}"
        );

        Assert.Contains(
            $"The node failed to start. Can't listen on {holder.LocalEndpoint}",
            said,
            StringComparison.Ordinal
        );
        Assert.DoesNotContain("   at ", said, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Counter")]
    [InlineData("KeyValue")]
    public async Task A_host_stopped_while_its_node_joins_exits_cleanly(string example)
    {
        // Reserve a port by binding it without listening.
        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string nobody = $"{silent.LocalEndPoint}";
        _process = ExampleProcess.Start(
            example,
            [
                "--urls",
                "http://127.0.0.1:0",
                "--Graft:DataDirectory",
                _root,
                "--Graft:Listen",
                "127.0.0.1:0",
                "--Graft:Join:0",
                nobody,
            ]
        );
        await _process.ReadAllAsync(
            ["No node of the cluster to join has responded yet", "Application started"],
            _bound.Token
        );

        await _process.StopAsync(_bound.Token);

        Assert.Contains("The node was stopped before startup completed.", _process.Said, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", _process.Said, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "Long")]
    public async Task Blocks_exits_with_a_message_if_stopped_while_it_waits_for_its_keys()
    {
        _process = ExampleProcess.Start(
            "Blocks",
            [
                "--urls",
                "http://127.0.0.1:0",
                "--Books",
                Path.Join(_root, "books.db"),
                "--Graft:DataDirectory",
                Path.Join(_root, "data"),
            ]
        );
        await _process.ReadAsync("set the Found option to true", _bound.Token);

        _process.Send(ProcessSignal.Terminate);

        string said = await _process.AssertEndedAsync(1, _bound.Token);
        Assert.DoesNotContain("Unhandled exception", said, StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await (_process?.DisposeAsync() ?? ValueTask.CompletedTask);
        Directory.Delete(_root, recursive: true);
        _bound.Dispose();
    }

    private async Task<string> EndsAsync(string example, int status, params string[] arguments)
    {
        _process = ExampleProcess.Start(example, arguments);
        return await _process.AssertEndedAsync(status, _bound.Token);
    }
}
