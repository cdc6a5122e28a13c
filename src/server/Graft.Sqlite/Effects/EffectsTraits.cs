namespace Graft.Sqlite;

/// <summary>What a node must do besides changing pages. The values are stored in the log.</summary>
[Flags]
internal enum EffectsTraits : byte
{
    None = 0,

    /// <summary>
    /// The accounts, the cluster's settings, the agreed engine or the engine offers may have changed.
    /// </summary>
    ChangesSettings = 1,

    /// <summary>The schema, the query planner's statistics or the time zone may have changed.</summary>
    ChangesSchema = 2,

    /// <summary>The offered engine can't use the database. The result contains the reason.</summary>
    RejectsEngine = 4,

    /// <summary>The command's <see cref="UuidSeed"/> follows the rowid records. Only an undo needs it.</summary>
    HasUuidSeed = 8,

    All = ChangesSettings | ChangesSchema | RejectsEngine | HasUuidSeed,
}
