namespace Graft.Sqlite;

/// <summary>The settings under which an <c>ALTER TABLE</c> ran. Schema records store these numbers.</summary>
internal enum AlterMode : byte
{
    Default = 0,

    /// <summary><c>legacy_alter_table</c> was on.</summary>
    Legacy = 1,

    /// <summary>
    /// Foreign keys were on too, so a rename has updated <c>REFERENCES</c> clauses (renameTableFunc in alter.c). A copy
    /// can't repeat that change, because its foreign keys are off.
    /// </summary>
    LegacyWithForeignKeys = 2,
}
