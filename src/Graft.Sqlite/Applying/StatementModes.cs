namespace Graft.Sqlite;

/// <summary>
/// Settings that apply to the remaining statements of an entry. They are reset at the end of the entry.
/// </summary>
internal sealed class StatementModes(WriterSession session)
{
    // SQLITE_DBCONFIG_LEGACY_ALTER_TABLE (https://sqlite.org/c3ref/c_dbconfig_defensive.html).
    private const int LegacyAlterTable = 1012;

    /// <summary>Whether <c>PRAGMA legacy_alter_table</c> is on.</summary>
    internal bool KeepsReferences { get; private set; }

    /// <summary>Whether triggers can fire themselves, and replaced rows fire delete triggers.</summary>
    internal bool TriggersRecurse { get; private set; }

    /// <summary>Sets whether references to a table are left unchanged when the table is renamed.</summary>
    internal void SetLegacyAlterTable(bool isOn)
    {
        if (isOn != KeepsReferences)
        {
            KeepsReferences = isOn;
            session.Connection.Library.Configure(session.Connection.Handle, LegacyAlterTable, isOn ? 1 : 0);

            // The change makes SQLite re-prepare all statements, as switching foreign keys does.
            session.Cache.Clear();
        }
    }

    /// <inheritdoc cref="TriggersRecurse"/>
    /// <remarks>
    /// Unlike foreign_keys, this pragma works inside a transaction (PragTyp_FLAG in SQLite's pragma.c).
    /// </remarks>
    internal void SetRecursiveTriggers(bool isOn)
    {
        if (isOn != TriggersRecurse)
        {
            TriggersRecurse = isOn;
            session.Connection.Execute(isOn ? "PRAGMA recursive_triggers=ON" : "PRAGMA recursive_triggers=OFF");
            session.Cache.Clear();
        }
    }
}
