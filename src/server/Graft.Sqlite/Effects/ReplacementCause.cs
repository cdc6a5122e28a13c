namespace Graft.Sqlite;

/// <summary>The command that replaces the database file. The values are stored in the log.</summary>
internal enum ReplacementCause : byte
{
    /// <summary>The effects aren't a replacement.</summary>
    None = 0,

    /// <summary>The switch from statement replication to effects replication.</summary>
    Switch = 1,

    /// <summary>The last command of a database upload.</summary>
    Load = 2,

    Vacuum = 3,

    /// <summary>A change of the SQLite library or of foreign key enforcement.</summary>
    EngineChange = 4,
}
