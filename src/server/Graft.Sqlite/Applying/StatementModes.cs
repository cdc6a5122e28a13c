namespace Graft.Sqlite;

/// <summary>
/// Settings that apply to the remaining statements of an entry. They are reset at the end of the entry.
/// </summary>
internal sealed class StatementModes(WriterSession session)
{
    // SQLITE_DBCONFIG_LEGACY_ALTER_TABLE (https://sqlite.org/c3ref/c_dbconfig_defensive.html).
    private const int LegacyAlterTable = 1012;

    /// <summary>The modes that are on (<see cref="PragmaDefinition.IsMode"/>).</summary>
    internal PragmaFlags Current { get; private set; }

    /// <summary>Whether <c>PRAGMA legacy_alter_table</c> is on.</summary>
    internal bool KeepsReferences => Current.HasFlag(PragmaFlags.LegacyAlterTable);

    /// <summary>Whether triggers can fire themselves, and replaced rows fire delete triggers.</summary>
    internal bool TriggersRecurse => Current.HasFlag(PragmaFlags.RecursiveTriggers);

    /// <summary>Turns the modes in <paramref name="pragmas"/> on, and all other modes off.</summary>
    /// <remarks>Unlike foreign_keys, a mode works inside a transaction (PragTyp_FLAG in SQLite's pragma.c).</remarks>
    internal void Set(PragmaFlags pragmas)
    {
        foreach (PragmaDefinition pragma in PragmaDefinition.All)
        {
            bool isOn = pragmas.HasFlag(pragma.Flag);
            if (!pragma.IsMode || isOn == Current.HasFlag(pragma.Flag))
            {
                continue;
            }

            Current ^= pragma.Flag;
            if (pragma.Flag == PragmaFlags.LegacyAlterTable)
            {
                session.Connection.Library.Configure(session.Connection.Handle, LegacyAlterTable, isOn ? 1 : 0);
            }
            else
            {
                session.Connection.Execute(pragma.ToSql(pragmas));
            }

            // The change makes SQLite re-prepare all statements, as switching foreign keys does.
            session.Cache.Clear();
        }
    }
}
