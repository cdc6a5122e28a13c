using System.Globalization;
using System.Net;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>Logs the warnings of an application proxy. Thread-safe.</summary>
/// <param name="logger">The logger, or null to log nothing.</param>
/// <param name="rule">The proxy's listen rule.</param>
/// <param name="time">The clock.</param>
internal sealed partial class ProxyLog(ILogger? logger, ListenRule rule, TimeProvider time)
{
    // Rate-limits the log, because all clients lose the application at the same moment.
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private long? _lastLogged;
    private int _omitted;
    private int _hasIgnored;

    internal void ClientAddressHidden()
    {
        if (logger is not null)
        {
            Events.Hides(
                logger,
                $"The application can't see client addresses for {rule}: all connections appear to come from 127.0.0.1."
            );
        }
    }

    // Logged only once, because untrusted clients send such headers too.
    internal void UntrustedProxy(IPAddress caller)
    {
        if (logger is not null && Interlocked.Exchange(ref _hasIgnored, 1) == 0)
        {
            Events.Ignores(
                logger,
                $"Ignoring X-Forwarded-Proto from untrusted address {caller} on {rule}. "
                    + $"If this address is your proxy, add --trust-proxy {caller}."
            );
        }
    }

    internal void Absent(string reason)
    {
        if (logger is not null && TryBegin() is { } others)
        {
            Events.Absent(logger, $"A client on {rule} timed out waiting for the application. {reason}{others}");
        }
    }

    internal void Lost(string reason)
    {
        if (logger is not null && TryBegin() is { } others)
        {
            Events.Lost(logger, $"A client on {rule} lost its connection to the application. {reason}{others}");
        }
    }

    internal void AcceptFailed(string reason)
    {
        if (logger is not null && TryBegin() is { } others)
        {
            Events.Lost(logger, $"Could not accept a connection on {rule}: {reason}.{others}");
        }
    }

    // Returns the suffix that counts suppressed messages, or null if this message is suppressed too.
    private string? TryBegin()
    {
        lock (_gate)
        {
            if (_lastLogged is { } last && time.GetElapsedTime(last) < Pause)
            {
                _omitted++;
                return null;
            }

            string others =
                _omitted == 0
                    ? ""
                    : string.Create(CultureInfo.InvariantCulture, $" Similar messages suppressed: {_omitted}.");
            (_lastLogged, _omitted) = (time.GetTimestamp(), 0);
            return others;
        }
    }

    private static partial class Events
    {
        [LoggerMessage(1651, LogLevel.Warning, "{What}")]
        internal static partial void Hides(ILogger logger, string what);

        [LoggerMessage(1652, LogLevel.Warning, "{What}")]
        internal static partial void Absent(ILogger logger, string what);

        [LoggerMessage(1653, LogLevel.Warning, "{What}")]
        internal static partial void Lost(ILogger logger, string what);

        [LoggerMessage(1654, LogLevel.Warning, "{What}")]
        internal static partial void Ignores(ILogger logger, string what);
    }
}
