namespace Graft.Run.Files;

/// <summary>The most recent run of the application under <c>graft run</c>.</summary>
/// <param name="Number">
/// The run number, which is the log index at which the run began. Zero if there has been no run.
/// </param>
/// <param name="IsUnderWay">Whether the run's application may still be alive.</param>
internal readonly record struct LastRun(ulong Number, bool IsUnderWay);
