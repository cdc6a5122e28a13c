using Graft.Network;

namespace Graft.NodeProcess;

/// <summary>The options for starting a node process.</summary>
internal sealed record NodeChildOptions
{
    /// <summary>
    /// The path of the node program. Defaults to this program's directory; set it to measure another build.
    /// </summary>
    internal string Program { get; init; } = Path.Join(AppContext.BaseDirectory, "Graft.NodeProcess.dll");

    internal required string Data { get; init; }

    internal NodeAddress Listen { get; init; } = new("127.0.0.1", 0);

    internal IReadOnlyList<NodeAddress> Join { get; init; } = [];

    /// <summary>Additional process arguments, passed unchanged.</summary>
    internal IReadOnlyList<string> Extra { get; init; } = [];

    internal IEnumerable<string> Arguments() =>
        [
            "--data",
            Data,
            "--listen",
            Listen.ToString(),
            .. Join.SelectMany(static each => (string[])["--join", each.ToString()]),
            .. Extra,
            "--tied",
        ];
}
