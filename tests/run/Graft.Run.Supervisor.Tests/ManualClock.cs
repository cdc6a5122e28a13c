namespace Graft.Run.Supervisor.Tests;

/// <summary>A clock that only the test advances.</summary>
internal sealed class ManualClock : TimeProvider
{
    internal long Now { get; set; }

    public override long GetTimestamp() => Now;
}
