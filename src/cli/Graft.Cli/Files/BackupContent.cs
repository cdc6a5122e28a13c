namespace Graft.Cli;

/// <summary>What an encrypted backup contains. The values are stored in its header.</summary>
internal enum BackupContent : byte
{
    /// <summary>A SQLite database, a SQL dump, or a backup of an application's own state machines.</summary>
    File = 1,

    /// <summary>A bundle of the files of a <see cref="DatabaseDirectory"/>.</summary>
    Databases = 2,

    /// <summary>A bundle of the databases and files of a <c>graft run</c> application.</summary>
    Application = 3,
}
