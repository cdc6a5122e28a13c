namespace Graft;

/// <summary>The state machine and settings of one group on a node.</summary>
internal sealed record GroupSetup
{
    internal required IStateMachine Machine { get; init; }

    internal required GroupSettings Settings { get; init; }

    internal TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);
}
