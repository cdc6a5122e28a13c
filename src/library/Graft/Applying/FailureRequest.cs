namespace Graft;

/// <summary>Halts applying because the state machine has reported a failure outside of any request.</summary>
/// <param name="Cause">The failure.</param>
internal sealed record FailureRequest(Exception Cause);
