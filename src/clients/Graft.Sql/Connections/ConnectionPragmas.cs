namespace Graft.Sqlite;

/// <summary>Converts between pragma statements and the settings that last as long as a connection.</summary>
internal static class ConnectionPragmas
{
    /// <summary>Returns the setting that a statement reads or changes, if any.</summary>
    internal static PragmaFlags FlagOf(StatementInfo statement) =>
        statement.Kind == StatementKind.Pragma ? PragmaDefinition.FlagOf(statement.Name) : PragmaFlags.None;

    /// <summary>Whether a statement changes one of the settings.</summary>
    internal static bool IsSet(StatementInfo statement) =>
        statement.Switch is not null && FlagOf(statement) != PragmaFlags.None;

    /// <summary>Whether a statement is a pragma whose result doesn't depend on the contents of the database.</summary>
    internal static bool IsSetting(StatementInfo statement) =>
        statement.Kind == StatementKind.Pragma
        && statement.Name.Split('_')[^1]
            is not ("version" or "id" or "info" or "xinfo" or "list" or "check" or "count");

    /// <summary>
    /// Returns the settings after a statement. SQLite ignores <c>foreign_keys</c> within a transaction
    /// (https://sqlite.org/pragma.html#pragma_foreign_keys).
    /// </summary>
    internal static PragmaFlags Apply(PragmaFlags settings, StatementInfo statement, bool isInTransaction)
    {
        PragmaFlags flag = FlagOf(statement);
        bool isInverted = flag == PragmaFlags.ForeignKeysOff;
        return statement.Switch is not { } isOn || (isInverted && isInTransaction) ? settings
            : isOn != isInverted ? settings | flag
            : settings & ~flag;
    }

    /// <summary>Returns the result of a statement that reads a setting, or null if the database must run it.</summary>
    /// <remarks>Only the database knows whether foreign keys are on, because a cluster may not enforce them.</remarks>
    internal static SqlRows? Read(PragmaFlags settings, StatementInfo statement)
    {
        PragmaFlags flag = FlagOf(statement);
        if (flag == PragmaFlags.None || statement.HasArgument || (flag & ~settings) == PragmaFlags.ForeignKeysOff)
        {
            return null;
        }

        SqlValue[] value = [SqlValue.FromInteger(PragmaDefinition.IsOn(settings, flag) ? 1 : 0)];
        return new SqlRows(0, [new SqlColumn(statement.Name, "", "")], value, 0, 0);
    }
}
