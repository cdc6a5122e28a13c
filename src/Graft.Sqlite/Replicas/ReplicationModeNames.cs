namespace Graft.Sqlite;

/// <summary>The names of the replication modes in settings and in JSON.</summary>
internal static class ReplicationModeNames
{
    internal const string Statements = "statements";
    internal const string Effects = "effects";

    internal static string Of(ReplicationMode mode) => Of(mode == ReplicationMode.Effects);

    internal static string Of(bool replicatesEffects) => replicatesEffects ? Effects : Statements;

    /// <summary>Returns the mode with a name, or null if there is none.</summary>
    internal static ReplicationMode? Parse(string? name) =>
        name switch
        {
            Statements => ReplicationMode.Statements,
            Effects => ReplicationMode.Effects,
            _ => null,
        };
}
