namespace Graft.Sqlite;

/// <summary>A copy of <c>_graft_setting</c> in memory, for a load after that table has become unreadable.</summary>
/// <param name="Values">Each row's name and value, as SQL literals.</param>
/// <param name="AsOf">The last execution that the copy includes.</param>
internal sealed record SettingRows(IReadOnlyList<string> Values, ExecutionId AsOf)
{
    /// <summary>The account that takes the place of accounts that can't be read.</summary>
    internal const string LostAccount = "accounts-lost";

    /// <summary>The warning for the client and the log after a load has reset the settings.</summary>
    internal const string LostWarning =
        "The cluster's accounts and settings were unreadable, so a restore has reset them. All users, tokens and "
        + "webhooks are removed, the time zone and change capture have their defaults, and the leader's SQLite version "
        + "and foreign key option apply. Create them again with the cluster secret, and then remove the user "
        + LostAccount
        + ".";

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

    /// <summary>Returns the result of a load that has reset the settings: one row with the warning.</summary>
    internal static byte[] EncodeLostResult()
    {
        using var answer = new SqlAnswerWriter();
        answer.Begin(SqlFormat.CommandAnswerBytesMax);
        answer.BeginRows(item: 0, columns: 1);
        answer.WriteColumn("warning"u8, [], []);
        answer.WriteText(NameText.Bytes(LostWarning));
        answer.EndRows(rowsAffected: 0, lastRowId: 0);
        return answer.End(steps: 0);
    }

    /// <summary>Returns the warning in the result of a load; null if there is none.</summary>
    internal static string? WarningIn(SqlAnswer loaded) => loaded.Results is [SqlRows rows] ? rows[0][0].Text : null;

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
