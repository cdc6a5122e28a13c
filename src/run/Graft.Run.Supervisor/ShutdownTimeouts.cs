namespace Graft.Run.Supervisor;

/// <summary>How long each stage of a shutdown waits before it gives up, in milliseconds.</summary>
/// <param name="LeftBehind">
/// If the application exits unasked, the grace period for its remaining processes, and for its last commits to be
/// decided.
/// </param>
/// <param name="Drain">The time for the node to read the last messages.</param>
/// <param name="ForcedExit">The time for the main loop to exit after the lease has expired.</param>
internal sealed record ShutdownTimeouts(int LeftBehind = 5000, int Drain = 5000, int ForcedExit = 1000);
