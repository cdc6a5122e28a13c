namespace Graft.Sqlite;

/// <summary>The pragmas of a connection that differ from their defaults. The values appear in the log.</summary>
[Flags]
internal enum PragmaFlags
{
    None = 0,
    ForeignKeysOff = 1,
    DeferForeignKeys = 2,
    RecursiveTriggers = 4,
    LegacyAlterTable = 8,
    WritableSchema = 16,
    QueryOnly = 32,
    All = ForeignKeysOff | DeferForeignKeys | RecursiveTriggers | LegacyAlterTable | WritableSchema | QueryOnly,
}
