using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Graft.Network;

namespace Graft;

/// <summary>
/// A time provider for the system clocks whose monotonic clock keeps advancing while the machine is suspended.
/// </summary>
/// <remarks>
/// The .NET monotonic clock stops during suspend on Linux and macOS. A leader on a laptop that was closed for a minute
/// would wake up and rely on a lease that had long expired (thesis §6.4.1; see leases in docs/internals/protocol.md).
/// On systems without a suitable clock, the .NET clock is used and nodes don't rely on leases
/// (<see cref="CountsSuspend"/>).
/// </remarks>
public sealed partial class SuspendAwareTime : TimeProvider, ISuspendClock, IMachineClock
{
    // CLOCK_BOOTTIME: "also includes any time that the system is suspended" (clock_gettime(2) of Linux).
    private const int LinuxBootTime = 7;

    // CLOCK_MONOTONIC_RAW: advances "while the system is asleep", like CLOCK_MONOTONIC, and is never adjusted
    // (clock_gettime(3) of macOS). On Linux, this clock stops during suspend.
    private const int MacMonotonicRaw = 4;

    private const long NanosecondsPerSecond = 1_000_000_000;

    private readonly bool _isBootTime;

    private SuspendAwareTime() =>
        _isBootTime = (OperatingSystem.IsLinux() || OperatingSystem.IsMacOS()) && TryReadBootTime(out _);

    /// <summary>Gets the shared instance.</summary>
    public static SuspendAwareTime Instance { get; } = new();

    /// <summary>Gets whether the monotonic clock counts the time that the machine was suspended.</summary>
    public bool CountsSuspend => _isBootTime || OperatingSystem.IsWindows();

    /// <summary>
    /// Gets the number of <see cref="GetTimestamp"/> units per second. The unit is the nanosecond on Linux and macOS,
    /// and the .NET default elsewhere.
    /// </summary>
    public override long TimestampFrequency => _isBootTime ? NanosecondsPerSecond : base.TimestampFrequency;

    /// <summary>
    /// Reads the monotonic clock. The origin is arbitrary, so only the difference between two readings is meaningful.
    /// Thread-safe.
    /// </summary>
    public override long GetTimestamp() =>
        _isBootTime && TryReadBootTime(out long nanoseconds) ? nanoseconds : base.GetTimestamp();

    private static bool TryReadBootTime(out long nanoseconds)
    {
        nanoseconds = 0;
        if (ClockGetTime(OperatingSystem.IsMacOS() ? MacMonotonicRaw : LinuxBootTime, out TimeSpec read) != 0)
        {
            return false;
        }

        nanoseconds = (read.Seconds * NanosecondsPerSecond) + read.Nanoseconds;
        return true;
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int ClockGetTime(int clock, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    [SuppressMessage("Performance", "CA1823", Justification = "The operating system defines the layout.")]
    private struct TimeSpec
    {
        internal nint Seconds;
        internal nint Nanoseconds;
    }
}
