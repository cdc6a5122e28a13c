namespace Graft;

/// <summary>A state machine whose state is held by another process.</summary>
internal interface IExternalMachine
{
    /// <summary>Whether that process has failed or violated the protocol, so that every further call fails.</summary>
    bool IsBroken { get; }
}
