namespace Graft.Cli;

/// <summary>What the argument of <c>graft restore</c> refers to.</summary>
internal enum RestoreSource
{
    /// <summary>A SQLite database or a SQL dump. The file may not exist.</summary>
    File,

    /// <summary>A backup of an application's own state machines.</summary>
    StateBackup,

    /// <summary>A directory without an archive's objects, such as the output of <c>graft backup --all</c>.</summary>
    Directory,

    Archive,

    /// <summary>The encrypted output of <c>graft backup --all</c> for a SQL cluster.</summary>
    EncryptedDatabases,

    /// <summary>The database that <c>--database</c> selects in <see cref="EncryptedDatabases"/>.</summary>
    BundledDatabase,

    /// <summary>The encrypted output of <c>graft backup --all</c> for a <c>graft run</c> application.</summary>
    EncryptedApplication,
}
