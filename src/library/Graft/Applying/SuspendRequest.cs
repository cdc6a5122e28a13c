namespace Graft;

/// <summary>
/// Requests that an applier whose state has diverged suspend applying and queries until a state is restored.
/// </summary>
/// <param name="Why">The error returned to callers meanwhile.</param>
internal sealed record SuspendRequest(ApplyHaltedException Why);
