namespace Graft.Storage;

/// <summary>Selects the system calls for the current platform.</summary>
internal static class SystemCalls
{
    internal static ISystemCalls Current { get; } = Choose();

    private static ISystemCalls Choose()
    {
        // The imports declare file offsets as 64-bit values, but off_t may be smaller in a 32-bit process.
        if (!Environment.Is64BitProcess)
        {
            throw new PlatformNotSupportedException("Graft storage requires a 64-bit process.");
        }

        return OperatingSystem.IsLinux() ? new LinuxCalls()
            : OperatingSystem.IsMacOS() ? new MacCalls()
            : OperatingSystem.IsWindows() ? new WindowsCalls()
            : throw new PlatformNotSupportedException("Graft storage is supported only on Linux, macOS and Windows.");
    }
}
