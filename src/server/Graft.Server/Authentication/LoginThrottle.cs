using System.Net;
using System.Net.Sockets;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Throttles password guessing: after several failures, further attempts are delayed but still checked.
/// </summary>
/// <remarks>
/// <para>
/// A legitimate user can't be distinguished from an attacker until the password has been checked. So an attempt waits
/// at most <see cref="WaitMax"/>, and is rejected only if <see cref="WaitingMax"/> others with the same name and
/// address are already waiting.
/// </para>
/// <para>
/// Failures are counted per name and address, and per address overall. The first few cause no delay, to allow for
/// typos. A success resets the per-name count but not the per-address count, or an attacker with one valid account
/// could log in between guesses to avoid the delay. The per-address count doesn't delay a name that has authenticated
/// from that address before.
/// </para>
/// <para>Tokens and cluster secrets are random and can't be guessed, so they are never delayed.</para>
/// </remarks>
internal sealed class LoginThrottle(TimeProvider time)
{
    /// <summary>The maximum delay of an attempt.</summary>
    internal static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);

    /// <summary>The maximum number of waiting attempts per name and address.</summary>
    internal const int WaitingMax = 64;

    private const int FreePerName = 5;
    private const int FreePerAddress = 50;
    private const int EntriesMax = 10_000;

    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Retention = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Place, string? Name), Count> _counts = [];
    private readonly HashSet<(string Place, string Name)> _succeeded = [];

    /// <summary>
    /// Receives one warning when logins with a name or token, or from an address, start to fail repeatedly.
    /// </summary>
    internal Action<string>? Slowed { get; init; }

    /// <summary>
    /// Returns the bucket for an address. For IPv6 this is the /64 network, in which one machine can have any number of
    /// addresses.
    /// </summary>
    internal static string AddressKeyOf(IPAddress? address)
    {
        if (address is null)
        {
            return "";
        }

        IPAddress plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        return plain.AddressFamily == AddressFamily.InterNetworkV6
            ? Convert.ToHexString(plain.GetAddressBytes().AsSpan(0, 8))
            : plain.ToString();
    }

    /// <summary>Whether this name has authenticated from this address before.</summary>
    internal bool HasSucceeded(string addressKey, string name)
    {
        lock (_gate)
        {
            return _succeeded.Contains((addressKey, name));
        }
    }

    /// <summary>Delays a password attempt as required.</summary>
    /// <param name="addressKey">The client's address bucket.</param>
    /// <param name="name">The username.</param>
    /// <param name="waitMax">The maximum delay.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <returns>False if too many attempts with the same name and address are already waiting.</returns>
    internal async ValueTask<bool> WaitAsync(
        string addressKey,
        string name,
        TimeSpan waitMax,
        CancellationToken cancellation
    )
    {
        if (Enter(addressKey, name, waitMax) is not var (wait, count))
        {
            return false;
        }

        try
        {
            await Task.Delay(wait, time, cancellation);
            return true;
        }
        finally
        {
            Leave(count);
        }
    }

    /// <summary>Computes the delay for the next attempt, scheduling it after the earlier ones.</summary>
    /// <returns>Null if too many attempts are waiting. Otherwise the caller must call <see cref="Leave"/>.</returns>
    internal (TimeSpan Wait, Count? Count)? Enter(string addressKey, string name, TimeSpan waitMax)
    {
        lock (_gate)
        {
            DateTimeOffset now = time.GetUtcNow();
            Count? ofName = Find((addressKey, name), now);
            Count? ofAddress = _succeeded.Contains((addressKey, name)) ? null : Find((addressKey, null), now);
            if (ofName?.Waiting >= WaitingMax)
            {
                return null;
            }

            DateTimeOffset scheduled = Later(Later(now, ofName?.Next), ofAddress?.Next);
            if (scheduled - now <= waitMax)
            {
                ofName?.Take(scheduled, FreePerName);
                ofAddress?.Take(scheduled, FreePerAddress);
            }

            if (ofName is not null)
            {
                ofName.Waiting++;
            }

            return (scheduled - now < waitMax ? scheduled - now : waitMax, ofName);
        }
    }

    /// <summary>Records that an attempt has finished waiting.</summary>
    internal void Leave(Count? count)
    {
        if (count is not null)
        {
            lock (_gate)
            {
                count.Waiting--;
            }
        }
    }

    /// <summary>Records the result of a password attempt.</summary>
    internal void RecordAttempt(string addressKey, string name, bool isProved)
    {
        lock (_gate)
        {
            if (isProved)
            {
                _counts.Remove((addressKey, name));
                _ = _succeeded.Count >= EntriesMax ? _succeeded.RemoveWhere(static _ => true) : 0;
                _succeeded.Add((addressKey, name));
                return;
            }

            DateTimeOffset now = time.GetUtcNow();
            Fail((addressKey, name), now, FreePerName, $"as {LogText.Quote(name)} ");
            Fail((addressKey, null), now, FreePerAddress, "");
        }
    }

    /// <summary>
    /// Records a failure that isn't a guess: a bad token, or a repeated wrong password. Repeated failures are logged
    /// but cause no delay.
    /// </summary>
    /// <param name="addressKey">The client's address bucket.</param>
    /// <param name="description">A description of the failed credential.</param>
    internal void RecordFailure(string addressKey, string description)
    {
        lock (_gate)
        {
            Fail((addressKey, description), time.GetUtcNow(), int.MaxValue, $"with {description} ");
        }
    }

    private static DateTimeOffset Later(DateTimeOffset one, DateTimeOffset? other) =>
        other is { } set && set > one ? set : one;

    private Count? Find((string, string?) key, DateTimeOffset now)
    {
        if (_counts.TryGetValue(key, out Count? count) && now - count.Last > Retention)
        {
            _counts.Remove(key);
            return null;
        }

        return count;
    }

    private void Fail((string Place, string? Name) key, DateTimeOffset now, int free, string identity)
    {
        if (Find(key, now) is not { } count)
        {
            if (_counts.Count >= EntriesMax)
            {
                Evict(now);
            }

            _counts[key] = count = new Count();
        }

        count.Failures++;
        count.Last = now;
        if (count.Failures >= free)
        {
            count.Next = Later(now + count.Pause(free), count.Next);
        }

        if (count.Failures == Math.Min(free, key.Name is null ? FreePerAddress : FreePerName))
        {
            Slowed?.Invoke(
                $"{count.Failures} logins {identity}from {key.Place} have "
                    + $"failed{(free == int.MaxValue ? "." : "; further attempts are delayed.")}"
            );
        }
    }

    // Evict per-address counts last, so that flooding the table with names doesn't reset the count for the address.
    private void Evict(DateTimeOffset now)
    {
        foreach (
            (string Place, string? Name) key in _counts
                .Where(pair => now - pair.Value.Last > Retention || pair.Key.Name is not null)
                .Select(static pair => pair.Key)
                .ToArray()
        )
        {
            _counts.Remove(key);
        }

        if (_counts.Count >= EntriesMax)
        {
            _counts.Clear();
        }
    }

    /// <summary>The failure count of a name or an address.</summary>
    internal sealed class Count
    {
        internal int Failures { get; set; }

        internal int Waiting { get; set; }

        internal DateTimeOffset Last { get; set; }

        internal DateTimeOffset Next { get; set; }

        internal TimeSpan Pause(int free)
        {
            TimeSpan pause = First * Math.Pow(2, Math.Min(Failures - free, 10));
            return pause < WaitMax ? pause : WaitMax;
        }

        internal void Take(DateTimeOffset scheduled, int free)
        {
            if (Failures >= free)
            {
                Next = scheduled + Pause(free);
            }
        }
    }
}
