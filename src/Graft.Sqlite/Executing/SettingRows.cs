namespace Graft.Sqlite;

/// <summary>A copy of <c>_graft_setting</c> in memory, for a load after that table has become unreadable.</summary>
/// <param name="Values">Each row's name and value, as SQL literals.</param>
/// <param name="AsOf">The last execution that the copy includes.</param>
internal sealed record SettingRows(IReadOnlyList<string> Values, ExecutionId AsOf)
{
    /// <summary>The account that takes the place of accounts that can't be read.</summary>
    internal const string LostAccount = "accounts-lost";

    /// <summary>Copies the table.</summary>
    internal static SettingRows Read(SqliteConnection connection, ExecutionId asOf) =>
        new(TableShape.Column(connection, "SELECT quote(name) || ', ' || quote(value) FROM _graft_setting"), asOf);

    /// <summary>Writes the settings of a database whose own are lost.</summary>
    /// <remarks>
    /// A cluster without accounts and without a secret is open to everyone, so one account remains. That account has no
    /// password and no permissions.
    /// </remarks>
    internal static void WriteLost(SqliteConnection target, Engine engine)
    {
        ClusterEngineConfig.Write(target, engine.Fingerprint);
        AccountStore.WriteLocked(target, LostAccount);
    }

    /// <summary>Writes the rows to an empty table.</summary>
    internal void Write(SqliteConnection target)
    {
        target.Execute("BEGIN");
        foreach (string row in Values)
        {
            target.Execute($"INSERT INTO _graft_setting(name, value) VALUES({row})");
        }

        target.Execute("COMMIT");
    }
}
