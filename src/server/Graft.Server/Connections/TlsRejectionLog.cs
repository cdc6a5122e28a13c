using System.Net;
using System.Security.Authentication;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Graft.Server;

/// <summary>Logs why TLS handshakes fail. Each host and reason is logged at most once a minute.</summary>
/// <remarks>
/// Kestrel passes a handshake's exception only to the logger of <see cref="Category"/>, at the debug level and without
/// the address (<c>HttpsConnectionMiddleware.OnConnectionAsync</c>). This class replaces that logger.
/// </remarks>
internal sealed class TlsRejectionLog(TimeProvider time, Action<string> warn) : ILogger
{
    internal const string Category = "Microsoft.AspNetCore.Server.Kestrel.Https.Internal.HttpsConnectionMiddleware";

    /// <summary>Limits the output that unauthenticated clients can cause.</summary>
    internal const int MessagesPerMinuteMax = 20;

    private readonly AsyncLocal<EndPoint?> _remote = new();
    private readonly HashSet<(IPAddress? Host, string Reason)> _logged = [];
    private long _minuteBegan = time.GetTimestamp();

    /// <summary>Runs Kestrel's TLS middleware, and attributes its errors to the connection.</summary>
    internal async Task ObserveAsync(ConnectionContext connection, ConnectionDelegate secured)
    {
        _remote.Value = connection.RemoteEndPoint;
        await secured(connection);
    }

    internal void Record(EndPoint? remote, string reason)
    {
        lock (_logged)
        {
            if (time.GetElapsedTime(_minuteBegan) >= TimeSpan.FromMinutes(1))
            {
                _minuteBegan = time.GetTimestamp();
                _logged.Clear();
            }

            if (_logged.Count == MessagesPerMinuteMax || !_logged.Add(((remote as IPEndPoint)?.Address, reason)))
            {
                return;
            }
        }

        warn($"The TLS handshake with {remote} failed: {reason.TrimEnd('.')}.");
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        // The innermost exception is the TLS library's error. For a rejected certificate, which is already recorded, it
        // is an AuthenticationException.
        if (
            exception is AuthenticationException
            && exception.GetBaseException() is not AuthenticationException and var cause
            && _remote.Value is { } remote
        )
        {
            Record(remote, cause.Message);
        }
    }
}
