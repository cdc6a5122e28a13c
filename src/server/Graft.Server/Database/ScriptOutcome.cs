namespace Graft.Server;

/// <summary>What happened to a script in one database.</summary>
internal enum ScriptOutcome
{
    Succeeded,

    /// <summary>The database already has the script's <c>user_version</c> or a later one.</summary>
    Current,

    /// <summary>The script had no effect, and never will.</summary>
    Failed,

    /// <summary>The script may have been committed, or may be committed later.</summary>
    Unknown,

    /// <summary>The script wasn't sent, because the run had stopped.</summary>
    Skipped,
}
