namespace Graft.EndToEnd.Tests;

/// <summary>
/// Three nodes of the <c>Words</c> example in separate processes. The first bootstraps the cluster and is its leader.
/// </summary>
internal sealed class WordNodes : IAsyncDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graft-words-").FullName;
    private readonly List<ExampleProcess> _processes = [];

    /// <summary>The nodes' gRPC endpoints.</summary>
    internal List<Uri> Served { get; } = [];

    /// <summary>The addresses for other nodes and native clients.</summary>
    internal List<string> Addresses { get; } = [];

    internal static async Task<WordNodes> StartAsync(CancellationToken cancellation)
    {
        var nodes = new WordNodes();
        try
        {
            for (int node = 1; node <= 3; node++)
            {
                await nodes.StartNodeAsync(node, cancellation);
            }

            return nodes;
        }
        catch
        {
            await nodes.DisposeAsync();
            throw;
        }
    }

    internal Task KillLeaderAsync() => _processes[0].KillAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (ExampleProcess process in _processes)
        {
            await process.DisposeAsync();
        }

        Directory.Delete(_root, recursive: true);
    }

    private async Task StartNodeAsync(int node, CancellationToken cancellation)
    {
        string[] join = node == 1 ? ["--Graft:Found=true"] : ["--Graft:Join:0", Addresses[0]];
        var process = ExampleProcess.Start(
            "Words",
            [
                "--urls",
                "http://127.0.0.1:0",
                "--Graft:Listen",
                "127.0.0.1:0",
                "--Graft:DataDirectory",
                Path.Join(_root, $"{node}"),
                .. join,
            ]
        );
        _processes.Add(process);
        string[] said = await process.ReadAllAsync(["is listening on ", "Now listening on: "], cancellation);
        Addresses.Add(said[0].TrimEnd('.'));
        Served.Add(new Uri(said[1]));
    }
}
