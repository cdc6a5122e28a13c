namespace Graft;

/// <summary>The state of a <see cref="Condition"/>, in order of severity.</summary>
internal enum ConditionState
{
    /// <summary>Verified to be in order.</summary>
    Ok,

    /// <summary>Needs attention, but fails no check.</summary>
    Warning,

    /// <summary>A fact couldn't be collected. Fails checks, because it may hide a failure.</summary>
    Unknown,

    /// <summary>Something doesn't work now, or won't work when it is needed.</summary>
    Failing,
}
