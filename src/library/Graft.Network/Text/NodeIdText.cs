using System.Text.RegularExpressions;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>Replaces the node IDs in a message with node names, for display.</summary>
internal static partial class NodeIdText
{
    /// <summary>Whether a message mentions a node ID.</summary>
    internal static bool IsIn(string text) => Id().IsMatch(text);

    /// <summary>Replaces each ID for which the function returns a name.</summary>
    internal static string Replace(string text, Func<string, string?> nameOf) =>
        Id().Replace(text, match => nameOf(match.Value) ?? match.Value);

    /// <summary>
    /// Replaces the IDs of the given nodes. A node keeps its ID if the name is empty or ambiguous, as when a machine
    /// that lost its disk has rejoined under the same name.
    /// </summary>
    internal static string Replace(string text, IEnumerable<(NodeId Node, string Name)> nodes)
    {
        Dictionary<string, string> unique = new(StringComparer.Ordinal);
        foreach (
            IGrouping<string, (NodeId Node, string Name)> named in nodes.GroupBy(
                static each => each.Name,
                StringComparer.Ordinal
            )
        )
        {
            if (named.Key.Length > 0 && named.Count() == 1)
            {
                unique[named.First().Node.ToString()] = named.Key;
            }
        }

        return unique.Count == 0 ? text : Replace(text, unique.GetValueOrDefault);
    }

    [GeneratedRegex(@"\bn[0-9]+\b", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Id();
}
