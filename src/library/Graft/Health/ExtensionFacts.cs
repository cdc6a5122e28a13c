using Graft.Network;

namespace Graft;

/// <summary>What a node reports about SQLite extensions. Extensions are listed with commas.</summary>
internal static class ExtensionFacts
{
    /// <summary>The extensions that the node was started with.</summary>
    internal static readonly Fact Loaded = new("extensions-loaded");

    /// <summary>The database's setting; absent if the database can't have extensions.</summary>
    internal static readonly Fact Enabled = new("extensions");

    /// <summary>The names that the database's extensions share, as it stores them; absent if unknown.</summary>
    internal static readonly Fact Shared = new("extensions-shared");

    /// <summary>The extensions that any named database has enabled.</summary>
    internal static readonly Fact EnabledInNamed = new("extensions-named");

    /// <summary>The loaded extensions that the node's configuration no longer lists.</summary>
    internal static readonly Fact Dropped = new("extensions-dropped");

    /// <summary>Returns which enabled extension the node would lack after a restart; null if none.</summary>
    internal static string? FindRestartProblem(NodeVitals? vitals) =>
        Dropped
            .Text(vitals)
            ?.Split(',')
            .Intersect($"{Enabled.Text(vitals)},{EnabledInNamed.Text(vitals)}".Split(',', ':'), StringComparer.Ordinal)
            .FirstOrDefault()
            is { } lost
            ? $"the node would lack the extension {lost}, which the database uses"
            : null;
}
