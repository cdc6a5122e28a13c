namespace Graft.Sqlite;

/// <summary>The errors of commands that concern named databases.</summary>
internal static class DatabaseErrors
{
    internal const string NotNamed = "only a named database that is open can have a size limit or be dropped";

    internal const string NoDefaultMaxSize =
        $"{DefaultMaxSize.Key} applies to the whole cluster; set it in the default database, or set max-size";

    internal const string NoBackupPermission =
        "a user of a named database can't have the permission backup, because it applies to the whole cluster; grant "
        + "read, or add the user to the default database";

    internal const string NoAdministrators =
        "a user of a named database can't have the permission admin, because it applies to the whole cluster; grant "
        + "other permissions, or add the user to the default database";

    internal static string Full(DatabaseState state) =>
        $"database or disk is full: the database '{state.Name}' would exceed its max-size of "
        + $"{DiskUsage.Format(state.MaxBytes)}; delete data, or have an administrator run: "
        + $"graft configuration set max-size=SIZE --database {state.Name}";

    internal static string FullOrExhausted(DatabaseState state) =>
        "database or disk is full: either the statement inserts into an AUTOINCREMENT table whose counter in "
        + $"sqlite_sequence has reached the largest rowid, or the database '{state.Name}' would exceed its max-size of "
        + $"{DiskUsage.Format(state.MaxBytes)}; lower that counter, or delete data";
}
