using Graft.Archive;

namespace Graft.Cli.Tests;

/// <summary>The system clock, except that a command's pauses for uploads in progress end immediately.</summary>
/// <param name="onPause">Called at each such pause.</param>
internal sealed class UploadWaitClock(Action? onPause) : TimeProvider
{
    internal static TestTerminal NewTerminal(Action? onPause = null) => new() { Time = new UploadWaitClock(onPause) };

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime == GroupSource.UploadPause)
        {
            onPause?.Invoke();
            dueTime = TimeSpan.Zero;
        }

        return base.CreateTimer(callback, state, dueTime, period);
    }
}
