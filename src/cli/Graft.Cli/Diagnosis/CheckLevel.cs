namespace Graft.Cli;

/// <summary>The result of a check.</summary>
internal enum CheckLevel
{
    Ok,

    /// <summary>Working, but needs attention.</summary>
    Warn,

    /// <summary>Requires action.</summary>
    Fail,
}
