namespace Graft.Network;

/// <summary>
/// Marks a real clock, which advances at the same rate as the timeouts of blocking waits. Simulated and test clocks do
/// not implement this interface.
/// </summary>
internal interface IMachineClock;
