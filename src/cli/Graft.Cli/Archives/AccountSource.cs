namespace Graft.Cli;

/// <summary>The archived state from which a restore takes the users and tokens.</summary>
internal enum AccountSource
{
    Newest,
    RestorePoint,
    None,
}
