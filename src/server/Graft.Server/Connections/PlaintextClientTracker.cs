using System.Net;

namespace Graft.Server;

/// <summary>
/// Logs clients that still connect without TLS while a cluster migrates to TLS, so the operator knows which clients
/// would be locked out once TLS is required.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="log">Receives a log message, at most one per address every ten minutes.</param>
internal sealed class PlaintextClientTracker(TimeProvider time, Action<string> log)
{
    internal static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    // Bounds memory. A client with many addresses only causes more log lines.
    private const int AddressesMax = 256;

    private readonly Dictionary<IPAddress, long> _loggedAt = [];

    internal void Record(EndPoint? remote)
    {
        if (remote is not IPEndPoint { Address: { } address })
        {
            return;
        }

        lock (_loggedAt)
        {
            if (_loggedAt.TryGetValue(address, out long at) && time.GetElapsedTime(at) < Interval)
            {
                return;
            }

            if (_loggedAt.Count >= AddressesMax)
            {
                _loggedAt.Clear();
            }

            _loggedAt[address] = time.GetTimestamp();
        }

        log($"{address} has connected without TLS. Such connections will be rejected once this node requires TLS.");
    }
}
