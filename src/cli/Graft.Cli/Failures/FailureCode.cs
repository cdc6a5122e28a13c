namespace Graft.Cli;

/// <summary>The categories of command failure. The values are exit codes, which scripts rely on.</summary>
internal enum FailureCode
{
    /// <summary>Any failure without a more specific code.</summary>
    Error = 1,

    /// <summary>An unknown command or flag, or an invalid value.</summary>
    Usage = 2,

    /// <summary>None of the specified members responded.</summary>
    Unreachable = 3,

    /// <summary>Authentication or authorization failed.</summary>
    Auth = 4,

    /// <summary>No leader or no majority. Nothing was applied.</summary>
    NoQuorum = 5,

    /// <summary>A precondition doesn't hold. Nothing was changed.</summary>
    Refused = 6,

    /// <summary>SQLite rejected a statement.</summary>
    Sql = 7,

    /// <summary>A check ran and found problems.</summary>
    Findings = 8,

    /// <summary>The request was sent but not acknowledged, and may or may not be applied.</summary>
    UnknownOutcome = 9,

    /// <summary>The versions are incompatible.</summary>
    Incompatible = 10,

    /// <summary>The command did only part of its work, and lists the rest.</summary>
    Incomplete = 11,

    /// <summary>Interrupted by Ctrl+C.</summary>
    Interrupted = 130,
}
