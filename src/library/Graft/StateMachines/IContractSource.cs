namespace Graft;

/// <summary>A state machine that may be able to describe the commands that it can read.</summary>
internal interface IContractSource
{
    /// <summary>The description, or null if the commands aren't JSON.</summary>
    CommandContract? Contract { get; }
}
