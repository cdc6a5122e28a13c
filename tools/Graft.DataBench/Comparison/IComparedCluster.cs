using System.Data.Common;

namespace Graft.DataBench.Comparison;

/// <summary>The nodes of one of the compared systems. Disposing the cluster stops them.</summary>
internal interface IComparedCluster : IAsyncDisposable
{
    /// <summary>The system's name and version.</summary>
    string Name { get; }

    /// <summary>The connection URL of the node that accepts writes, for clients in other languages.</summary>
    string Url { get; }

    /// <summary>The CPU time that all nodes have used.</summary>
    TimeSpan ProcessorTime { get; }

    /// <summary>The ID of each node's main process.</summary>
    IEnumerable<int> ProcessIds { get; }

    /// <summary>Starts the nodes, and waits until all of them replicate.</summary>
    /// <param name="root">The parent of the data directories.</param>
    /// <param name="route">Returns the port through which the other nodes reach a node's port.</param>
    /// <param name="clientRoute">Returns the port through which the clients reach the leader's port.</param>
    /// <param name="stop">Cancels the start.</param>
    Task StartAsync(string root, Func<int, int> route, Func<int, int> clientRoute, CancellationToken stop);

    /// <summary>Returns a connection to the node that accepts writes. It isn't open yet.</summary>
    DbConnection Connect(bool usesLease);

    /// <summary>Fails the benchmark if the cluster has lost a node or changed its leader.</summary>
    Task ExpectUnchangedAsync(CancellationToken stop);
}
