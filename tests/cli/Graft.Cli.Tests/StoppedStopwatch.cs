namespace Graft.Cli.Tests;

/// <summary>The system clock, except that every measured duration is zero. Timers and delays still elapse.</summary>
/// <remarks>A command with this clock prints no progress lines, and never uses up a time budget.</remarks>
internal sealed class StoppedStopwatch : TimeProvider
{
    public override long GetTimestamp() => 0;
}
