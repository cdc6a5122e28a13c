using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;

namespace Graft.Cli;

/// <summary>
/// Makes writes beyond the process's file size limit (<c>ulimit -f</c>, <c>LimitFSIZE</c>) fail with an error. By
/// default, SIGXFSZ would terminate the process without explanation (setrlimit(2)).
/// </summary>
internal static class FileSizeSignal
{
    // SIGXFSZ on Linux (x64 and ARM) and macOS.
    private const int Number = 25;

    private const string Reason =
        "A file has reached the file size limit of this process. Raise the limit (ulimit -f, or LimitFSIZE in the "
        + "systemd unit), and restart the node.";

    /// <param name="log">Receives one error when a file first reaches the limit.</param>
    /// <returns>
    /// A registration that suppresses the signal until disposed, or null on Windows, which has no such signal.
    /// </returns>
    internal static IDisposable? Survive(ILogger log)
    {
        int times = 0;
        return OperatingSystem.IsWindows() ? null : PosixSignalRegistration.Create((PosixSignal)Number, signal =>
            {
                signal.Cancel = true;
                if (Interlocked.Increment(ref times) == 1)
                {
                    log.Log(LogLevel.Error, default, Reason, exception: null, static (text, _) => text);
                }
            });
    }
}
