namespace Graft.Sqlite;

/// <summary>The cluster's SQL settings, as of one commit.</summary>
/// <param name="AgreedTimeZone">The agreed time zone; null if there is none, in which case local time is UTC.</param>
/// <param name="DropTableCascade">Whether <c>DROP TABLE</c> runs foreign key actions.</param>
/// <param name="Changes">The retention of row changes; null if they are off.</param>
/// <param name="DefaultMaxBytes">The size limit of new named databases; zero for none.</param>
internal readonly record struct DatabaseSettings(
    SqlTimeZone? AgreedTimeZone,
    bool DropTableCascade,
    ChangeRetention? Changes = null,
    long DefaultMaxBytes = 0
);
