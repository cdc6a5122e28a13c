namespace Graft.Cli;

/// <summary>The effect of a failed command.</summary>
internal enum Outcome
{
    /// <summary>
    /// No outcome is reported: there was nothing to apply, or the failure's text describes the effect.
    /// </summary>
    None,
    NotApplied,

    /// <summary>Some statements took effect, and others didn't.</summary>
    Partial,

    /// <summary>Every statement failed, but may have kept some of its changes.</summary>
    PossiblyPartial,

    /// <summary>The command may have been applied, or may be applied later.</summary>
    Unknown,
}
