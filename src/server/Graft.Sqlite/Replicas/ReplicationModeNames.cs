namespace Graft.Sqlite;

/// <summary>The names of the replication modes in settings and in JSON.</summary>
internal static class ReplicationModeNames
{
    internal const string Statements = "statements";
    internal const string Effects = "effects";

    internal static string Of(ReplicationMode mode) => Of(mode == ReplicationMode.Effects);

    internal static string Of(bool replicatesEffects) => replicatesEffects ? Effects : Statements;

    /// <summary>Returns why a node can't start with a configured mode; null if it can.</summary>
    /// <param name="mode">The configured mode.</param>
    /// <param name="setting">The name of the option, flag or variable.</param>
    /// <param name="hasData">Returns whether the node has run before. An upgrade must not stop such a node.</param>
    internal static string? FindProblem(ReplicationMode mode, string setting, Func<bool> hasData) =>
        mode == ReplicationMode.Effects || (mode == ReplicationMode.Statements && hasData()) ? null
        : mode == ReplicationMode.Statements
            ? $"{setting}: a new node can't be started with statement replication, which Graft no longer offers. "
                + "Remove the setting."
        : $"{setting} must be Effects, but was {mode}.";

    /// <summary>Returns the warning for a node that has data and is configured with statement replication.</summary>
    internal static string Ignored(string setting) =>
        $"{setting} asks for statement replication, which Graft no longer offers. The setting is ignored, and the "
        + "cluster converts an old database to effects replication by itself. Remove the setting.";

    /// <summary>Returns the mode with a name, or null if there is none.</summary>
    internal static ReplicationMode? Parse(string? name) =>
        name switch
        {
            Statements => ReplicationMode.Statements,
            Effects => ReplicationMode.Effects,
            _ => null,
        };
}
