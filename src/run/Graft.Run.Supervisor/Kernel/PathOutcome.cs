namespace Graft.Run.Supervisor;

/// <summary>The result of resolving the path of an intercepted call.</summary>
internal enum PathOutcome
{
    Exists,

    /// <summary>The directory exists, but has no entry with that name.</summary>
    Missing,

    /// <summary>The path leads nowhere, so the kernel will fail the call.</summary>
    Invalid,

    /// <summary>The supervisor isn't permitted to inspect the caller.</summary>
    Hidden,

    /// <summary>The supervisor ran out of descriptors or memory, so the call's target is unknown.</summary>
    Unknown,
}
