namespace Graft.Cli;

/// <summary>Which users and tokens a restore brings back.</summary>
internal enum AccountSource
{
    Newest,
    RestorePoint,
    None,

    /// <summary>Those of a backup file, which replace the target's own.</summary>
    Replace,
}
