using System.Text.Json;

namespace Graft.Cli;

/// <summary>What a cluster can accept, according to one node.</summary>
internal sealed record ClusterCapacity
{
    /// <summary>The number of named databases that the cluster and the node's limit on open files allow.</summary>
    internal required int DatabasesMax { get; init; }

    /// <summary>The number of named databases that the cluster allows on nodes with enough resources.</summary>
    internal required int ClusterLimit { get; init; }

    /// <summary>The size of the largest file that the node loads.</summary>
    internal required long LoadBytesMax { get; init; }

    /// <summary>Why no database can be created; null if there is no such reason.</summary>
    internal required string? CreationProblem { get; init; }

    /// <summary>The node's extensions with their functions and modules.</summary>
    internal required (string Label, string[] Names)[] Extensions { get; init; }

    /// <summary>Reads the response of <c>GET /api/v1/databases?capacity</c>.</summary>
    /// <exception cref="FailureException">The node has ignored the parameter.</exception>
    internal static ClusterCapacity Of(JsonElement response) =>
        !response.TryGetProperty("capacity", out JsonElement capacity)
            ? throw new FailureException(
                new Failure(FailureCode.Incompatible, "the node didn't report the cluster's capacity")
                {
                    IsMissingRoute = true,
                }
            )
            : new()
            {
                DatabasesMax = capacity.GetProperty("databases").GetInt32(),
                ClusterLimit = response.GetProperty("limit").GetInt32(),
                LoadBytesMax = capacity.GetProperty("load_size").GetInt64(),
                CreationProblem = capacity.GetProperty("creation_problem").GetString(),
                Extensions =
                [
                    .. from each in capacity.GetProperty("extensions").EnumerateObject()
                    select (each.Name, each.Value.EnumerateArray().Select(static name => name.GetString()!).ToArray()),
                ],
            };
}
