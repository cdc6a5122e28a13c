using System.Collections.Immutable;
using Graft.Network;
using Graft.Run;
using Graft.Server;
using Microsoft.Extensions.Logging;

namespace Graft.Cli;

/// <summary>The startup configuration of a node.</summary>
/// <param name="Server">The server options from the command line.</param>
/// <param name="Program">The external state machine, or null for SQLite.</param>
internal sealed record NodeStart(ServerOptions Server, ProgramMachine? Program)
{
    /// <summary>The minimum log level.</summary>
    internal LogLevel Level { get; init; } = LogLevel.Information;

    /// <summary>Whether the log has one JSON object per line.</summary>
    internal bool LogsJson { get; init; }

    /// <summary>Whether the node exits when standard input closes.</summary>
    internal bool IsTied { get; init; }

    /// <summary>The unmodified application to run while this node is the leader, or null for none.</summary>
    internal ProgramOptions? Unchanged { get; init; }

    // Effectively infinite: a start that timed out would just be retried.
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromDays(3650);

    /// <summary>Creates the server options that <c>graft start</c> uses for every node, regardless of flags.</summary>
    internal static ServerOptions NewServer(string data, NodeAddress listen) =>
        new()
        {
            DataDirectory = data,
            Listen = listen,
            WaitsForCluster = true,
            CollectsGarbage = true,
            ConfigureNode = static node => (node.JoinTimeout, node.UsesDefaultName) = (JoinTimeout, true),
        };

    /// <summary>Decides whether a node without data bootstraps a cluster, and which nodes to contact first.</summary>
    /// <remarks>
    /// Unless a flag decides, a node bootstraps a cluster if it is itself the first peer, and all other nodes
    /// join. If the list also has other nodes, those may already belong to a cluster. The first node then bootstraps
    /// only after all of them report having no data, and joins if any of them has a cluster.
    /// </remarks>
    /// <param name="listen">The node's listen address.</param>
    /// <param name="advertised">The node's advertised address, if different.</param>
    /// <param name="seeds">The peers that were specified.</param>
    /// <param name="mayBootstrap">
    /// True for <c>--bootstrap</c>, false for <c>--no-bootstrap</c>, or null for neither.
    /// </param>
    internal static (bool Found, ImmutableArray<NodeAddress> Join) Decide(
        NodeAddress listen,
        NodeAddress? advertised,
        ImmutableArray<NodeAddress> seeds,
        bool? mayBootstrap
    )
    {
        ImmutableArray<NodeAddress> others = seeds.RemoveAll(each => each == listen || each == advertised);

        // Containers often list only their own advertised address, and wait for graft bootstrap or for a member to
        // contact them. Each would otherwise create a cluster of its own.
        return mayBootstrap is null
            ? (seeds[0] == listen || (seeds[0] == advertised && !others.IsEmpty), others)
            // With --bootstrap, ignore a peer list that excludes this node. Such a list is assumed to refer to another
            // cluster that the user also works with.
            : (mayBootstrap.Value, mayBootstrap.Value && others.Length == seeds.Length ? [] : others);
    }

    /// <summary>Returns the default data directory: a per-address directory under the working directory.</summary>
    internal static string DefaultData(NodeAddress listen) =>
        Path.Join(
            "graft-data",
            listen
                .ToString()
                .Replace(':', '-')
                .Replace("[", "", StringComparison.Ordinal)
                .Replace("]", "", StringComparison.Ordinal)
        );
}
