using System.Globalization;

namespace Graft.Server;

/// <summary>Warns once a day when a certificate is about to expire.</summary>
/// <param name="find">Returns the expiration time, or null if there is no certificate.</param>
/// <param name="time">The clock.</param>
/// <param name="warn">Receives the warning.</param>
internal sealed class CertificateWatch(Func<DateTimeOffset?> find, TimeProvider time, Action<string> warn)
{
    /// <summary>
    /// How long before expiration the warnings start. Leaves time to renew the certificate during working hours.
    /// </summary>
    internal static readonly TimeSpan Notice = TimeSpan.FromDays(30);

    private static readonly TimeSpan Interval = TimeSpan.FromDays(1);

    private DateTimeOffset _next = DateTimeOffset.MinValue;

    internal void Check()
    {
        DateTimeOffset now = time.GetUtcNow();
        if (now < _next)
        {
            return;
        }

        _next = now + Interval;
        if (find() is { } end && end - now < Notice)
        {
            string day = end.UtcDateTime.ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture);
            warn(
                end > now
                    ? $"This node's certificate or its trusted CA certificate expires at {day} UTC. After that, "
                        + $"clients and other nodes won't be able to connect. Replace the certificate files; "
                        + $"no restart is needed."
                    : $"This node's certificate or its trusted CA certificate expired at {day} UTC. "
                        + $"Clients and other nodes can't connect until the certificate files are replaced."
            );
        }
    }
}
