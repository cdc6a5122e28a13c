using System.Globalization;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>How Graft asks the application to exit, and how long it waits before killing the application.</summary>
/// <param name="Signal">The number of the signal that asks the application to exit.</param>
/// <param name="Timeout">How long the application may take to exit, not counting its waits for replication.</param>
internal sealed record StopPolicy(int Signal, TimeSpan Timeout)
{
    internal static readonly StopPolicy Default = new(Linux.Terminate, TimeSpan.FromSeconds(10));

    // A minute each for processes that survive SIGKILL, for outside deletions to become final, and for replicating the
    // last changes and handing over.
    private static readonly TimeSpan CleanupMax = TimeSpan.FromMinutes(3);

    private static readonly TimeSpan CheckIntervalMin = TimeSpan.FromMilliseconds(10);

    // Signals 1 to 31 on x64 (signal(7)).
    private static readonly string[] Names = (
        "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU "
        + "URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS"
    ).Split(' ');

    /// <summary>
    /// The policy after a failed health check. The site is down meanwhile, so the waits at most double the timeout.
    /// </summary>
    internal StopPolicy ForUnhealthy => this with { DelayMax = Timeout < DelayMax ? Timeout : DelayMax };

    /// <summary>The longest time between the signal and the kill.</summary>
    internal TimeSpan KillMax => Timeout + DelayMax;

    /// <summary>The longest time that a node's whole shutdown may take.</summary>
    internal TimeSpan ShutdownMax => KillMax + CleanupMax;

    internal string SignalName => Signal <= Names.Length ? $"SIG{Names[Signal - 1]}" : $"signal {Signal}";

    // Limited, because an application that ignores the signal and keeps writing may be waiting all the time.
    private TimeSpan DelayMax { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Parses a signal's name, with or without <c>SIG</c>, or its number.</summary>
    /// <exception cref="FormatException">The text doesn't specify a signal that can end a process.</exception>
    internal static int ParseSignal(string text)
    {
        const int Suspend = 19;
        string name = text.StartsWith("SIG", StringComparison.OrdinalIgnoreCase) ? text[3..] : text;
        int signal = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? number
            : Array.FindIndex(Names, each => each.Equals(name, StringComparison.OrdinalIgnoreCase)) + 1;
        return signal switch
        {
            Suspend => throw new FormatException("SIGSTOP only suspends a process. Use a signal such as TERM or INT."),
            >= 1 and <= Linux.SignalMax => signal,
            _ => throw new FormatException(
                $"unknown signal '{text}'. Expected a name such as TERM or SIGINT, or a number from 1 to "
                    + $"{Linux.SignalMax}."
            ),
        };
    }

    /// <summary>Waits until the application, which has just received the signal, has used up the timeout.</summary>
    internal async Task WaitForTimeoutAsync(ApplicationDelays delays, TimeProvider time, CancellationToken cancellation)
    {
        long began = time.GetTimestamp();
        TimeSpan delayedBefore = delays.Total;
        for (TimeSpan left = Timeout; left > TimeSpan.Zero; )
        {
            await Task.Delay(left > CheckIntervalMin ? left : CheckIntervalMin, time, cancellation);
            TimeSpan delayed = delays.Total - delayedBefore;
            left = (delayed < DelayMax ? Timeout + delayed : KillMax) - time.GetElapsedTime(began);
        }
    }
}
