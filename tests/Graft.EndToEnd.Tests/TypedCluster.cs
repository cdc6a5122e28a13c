using System.Reflection;
using System.Runtime.Loader;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Three nodes of <see cref="TypedApplication"/> in this process, on real sockets and disks. Each runs either this
/// build of the library or a released one.
/// </summary>
/// <param name="releasedFolder">The folder with the released assemblies.</param>
internal sealed class TypedCluster(string releasedFolder) : IAsyncDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graft-typed-").FullName;
    private readonly string[] _addresses = [.. Enumerable.Range(0, 3).Select(static _ => $"{FreePorts.Reserve()}")];
    private readonly Func<string, Task<string>>?[] _nodes = new Func<string, Task<string>>?[3];
    private readonly Assembly _released = new ReleasedContext(releasedFolder).LoadFromAssemblyPath(
        typeof(TypedApplication).Assembly.Location
    );

    internal async Task StartAsync(int node, bool isReleased, bool hasNotes)
    {
        string[] arguments =
        [
            $"--Graft:DataDirectory={Path.Join(_root, $"{node}")}",
            $"--Graft:Listen={_addresses[node]}",
            $"--Graft:Peers={string.Join(',', _addresses)}",
            "--Graft:DefaultTimeout=00:01:00",
            "--Graft:SegmentBytes=1048576",
            "--Graft:CommandBytesMax=100000",
            "--Graft:TrailingEntries=1",
        ];
        Func<string[], bool, Task<Func<string, Task<string>>>> start = TypedApplication.StartAsync;
        MethodBase method = isReleased
            ? _released.ManifestModule.ResolveMethod(start.Method.MetadataToken)!
            : start.Method;
        _nodes[node] = await (Task<Func<string, Task<string>>>)method.Invoke(null, [arguments, hasNotes])!;
    }

    internal Task<string> CallAsync(int node, string operation) => _nodes[node]!(operation);

    /// <summary>Repeats an operation until its result contains a text.</summary>
    internal Task<string> UntilAsync(int node, string operation, string expected) =>
        Poll.UntilAsync(
            () => CallAsync(node, operation),
            result => result.Contains(expected, StringComparison.Ordinal)
        );

    internal async Task StopAsync(int node)
    {
        if (Interlocked.Exchange(ref _nodes[node], null) is { } call)
        {
            await call("stop");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, _nodes.Length).Select(StopAsync));
        Directory.Delete(_root, recursive: true);
    }

    private sealed class ReleasedContext(string folder) : AssemblyLoadContext
    {
        protected override Assembly? Load(AssemblyName assemblyName) =>
            assemblyName.Name is "Graft" or "Graft.Consensus" or "Graft.Network" or "Graft.Storage"
                ? LoadFromAssemblyPath(Path.Join(folder, $"{assemblyName.Name}.dll"))
                : null;
    }
}
