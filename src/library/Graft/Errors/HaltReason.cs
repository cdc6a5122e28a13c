namespace Graft;

/// <summary>The reason that a group has stopped applying entries on this node.</summary>
internal enum HaltReason
{
    /// <summary>Any reason without a value of its own, such as an exception from the state machine.</summary>
    Other,

    /// <summary>The process crashed on every attempt to apply an entry.</summary>
    CrashLoop,

    /// <summary>The state's digest differs from the majority's.</summary>
    Diverged,

    /// <summary>An earlier process detected a divergence, and exited before the state was replaced.</summary>
    DivergedBeforeStart,

    /// <summary>The state's files are damaged, and the node repairs them by itself.</summary>
    Damaged,
}
