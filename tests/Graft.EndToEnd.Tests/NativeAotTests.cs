using Graft.Client;
using Graft.Network;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Runs <c>tools/Graft.AotProcess</c>, published with Native AOT (requires clang or gcc).</summary>
[Trait("Tier", "All")]
[Trait("Job", "Packages")]
[Trait("Tier", "Long")]
[Trait("Needs", "aot")]
public sealed class NativeAotTests : IAsyncDisposable
{
    private const string Project = "Graft.AotProcess";

    private readonly GraftNodes _directory = new();
    private readonly List<ExampleProcess> _processes = [];

    private CancellationToken Bound => _directory.Bound;

    public async ValueTask DisposeAsync()
    {
        foreach (ExampleProcess process in _processes)
        {
            await process.DisposeAsync();
        }

        await _directory.DisposeAsync();
    }

    [Fact]
    public async Task Three_nodes_of_a_Native_AOT_program_form_one_cluster()
    {
        string program = Path.Join(Prepared.PathOf("aot"), OperatingSystem.IsWindows() ? $"{Project}.exe" : Project);

        Node first = await StartAsync(program, "--Graft:Found=true");
        Node second = await StartAsync(program, $"--Graft:Join:0={first.Address}");
        Node third = await StartAsync(program, $"--Graft:Join:0={second.Address}");

        Node[] nodes = [first, second, third];
        Assert.All(nodes, static node => Assert.False(node.HasJit));
        Assert.Equal(["Founded", "Joined", "Joined"], nodes.Select(static node => node.Origin));
        Assert.All(nodes, node => Assert.Equal(first.Cluster, node.Cluster));
        foreach ((int index, Node node) in nodes.Index())
        {
            Assert.Equal($"{index + 1}", await node.Process.SayAsync("increment", Bound));
        }

        await AssertReflectionIsNotRequiredAsync(first, third);
    }

    // Each of these features uses reflection in an ordinary program.
    private async Task AssertReflectionIsNotRequiredAsync(Node first, Node third)
    {
        string field = await first.Process.SayAsync("field", Bound);
        Assert.Contains("Field is a field", field, StringComparison.Ordinal);
        string readOnly = await first.Process.SayAsync("read-only", Bound);
        Assert.Contains("ReadOnly has no public setter", readOnly, StringComparison.Ordinal);

        await using var client = new GraftClient(new ClientOptions { Seeds = [NodeAddress.Parse(third.Address)] });
        Assert.Equal(6, await client.AskAsync<Times, long>(new Times(2), cancellation: Bound));

        string cookie = await first.Process.SayAsync("protect hello", Bound);
        Assert.Equal("hello", await third.Process.SayAsync($"unprotect {cookie}", Bound));
    }

    private async Task<Node> StartAsync(string program, params string[] arguments)
    {
        string data = _directory.PathOf($"n{_processes.Count}");
        var process = ExampleProcess.Start(program, [$"--Graft:DataDirectory={data}", .. arguments]);
        _processes.Add(process);
        string[] words = (await process.ReadAsync("started ", Bound)).Split(' ');
        return new Node(process, words[0], words[1], words[2], bool.Parse(words[3]));
    }

    private sealed record Node(ExampleProcess Process, string Address, string Cluster, string Origin, bool HasJit);

    private sealed record Times(long Factor);
}
