using System.Globalization;

namespace Graft.Server;

/// <summary>Warns once a day when a certificate is about to expire.</summary>
/// <param name="find">Returns the expiry time, or null if there is no certificate.</param>
/// <param name="time">The clock.</param>
/// <param name="warn">Receives the warning.</param>
internal sealed class CertificateWatch(Func<DateTimeOffset?> find, TimeProvider time, Action<string> warn)
{
    /// <summary>
    /// How long before expiry warnings start. Leaves time to renew the certificate during working hours.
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
                    ? $"The certificate of this node, or the authority that it trusts, ends at {day} UTC. From then on no node and no client can connect. Put new files in the place of the old ones; no restart is needed."
                    : $"The certificate of this node, or the authority that it trusts, has ended at {day} UTC. Nobody can connect until there are new files in the place of the old ones."
            );
        }
    }
}
