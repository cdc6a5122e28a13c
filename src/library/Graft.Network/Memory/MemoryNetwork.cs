namespace Graft.Network;

/// <summary>
/// An in-process network of pipes that run on the ambient scheduling context, without sockets, threads or timers.
/// </summary>
/// <remarks>
/// Intended for tests, including those of applications that embed Graft. Hosts are identified by name, and
/// <see cref="At"/> returns one host's view of the network. A test can partition any two hosts, heal the partition, or
/// reset the connections between them. Thread-safe.
/// </remarks>
public sealed class MemoryNetwork
{
    private const int FirstChosenPort = 49_152;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, MemoryListener> _listeners = new(StringComparer.Ordinal);
    private readonly List<MemoryPair> _pairs = [];
    private readonly HashSet<(string, string)> _cuts = [];
    private int _lastPort = FirstChosenPort - 1;

    /// <summary>Gets the number of connections that neither side has closed.</summary>
    public int OpenConnections
    {
        get
        {
            lock (_gate)
            {
                return _pairs.Count;
            }
        }
    }

    /// <summary>Returns a host's view of the network, which listens and connects under the host's name.</summary>
    /// <param name="host">The host's name. Any string is allowed, and no registration is needed.</param>
    public INetwork At(string host) => new MemoryHost(this, host);

    /// <summary>
    /// Partitions two hosts in both directions. Sent data and connection attempts stall, as with an unplugged cable.
    /// </summary>
    public void Cut(string a, string b)
    {
        lock (_gate)
        {
            _cuts.Add(KeyOf(a, b));
            foreach (MemoryPair pair in PairsBetween_NeedsLock(a, b))
            {
                pair.Cut();
            }
        }
    }

    /// <summary>Undoes <see cref="Cut"/>. Stalled data and connection attempts proceed.</summary>
    public void Heal(string a, string b)
    {
        MemoryPair[] healed;
        lock (_gate)
        {
            _cuts.Remove(KeyOf(a, b));
            healed = PairsBetween_NeedsLock(a, b);
        }

        foreach (MemoryPair pair in healed)
        {
            pair.Heal();
        }
    }

    /// <summary>
    /// Resets the connections between two hosts. Both sides lose them immediately, along with any data in flight.
    /// </summary>
    public void Reset(string a, string b)
    {
        MemoryPair[] reset;
        lock (_gate)
        {
            reset = PairsBetween_NeedsLock(a, b);
        }

        foreach (MemoryPair pair in reset)
        {
            pair.Reset();
        }
    }

    internal async ValueTask<IConnection> ConnectAsync(string from, NodeAddress address, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        MemoryPair pair;
        lock (_gate)
        {
            if (
                !_listeners.TryGetValue(address.ToString(), out MemoryListener? listener)
                && !IsCut_NeedsLock(from, address.Host)
            )
            {
                throw new IOException($"Can't connect to {address}: Connection refused.");
            }

            pair = new MemoryPair(this, from, address);
            _pairs.Add(pair);
            if (IsCut_NeedsLock(from, address.Host))
            {
                pair.Cut();
            }
            else
            {
                listener!.Offer(pair.Accepted);
                return pair.Dialed;
            }
        }

        // The attempt stalls until the partition heals.
        using (cancellation.UnsafeRegister(static state => ((MemoryPair)state!).Reset(), pair))
        {
            await pair.Dialed.Open;
        }

        pair.Reset();
        return await ConnectAsync(from, address, cancellation);
    }

    internal MemoryListener Listen(string host, NodeAddress address)
    {
        lock (_gate)
        {
            int port = address.Port == 0 ? ++_lastPort : address.Port;
            var listener = new MemoryListener(
                this,
                new NodeAddress(address.Host.Length == 0 ? host : address.Host, port)
            );
            return _listeners.TryAdd(listener.Address.ToString(), listener)
                ? listener
                : throw new IOException($"{listener.Address} is already in use.");
        }
    }

    internal void Remove(MemoryListener listener)
    {
        lock (_gate)
        {
            _listeners.Remove(listener.Address.ToString());
        }
    }

    internal void Remove(MemoryPair pair)
    {
        lock (_gate)
        {
            _pairs.Remove(pair);
        }
    }

    private static (string, string) KeyOf(string a, string b) => string.CompareOrdinal(a, b) < 0 ? (a, b) : (b, a);

    private bool IsCut_NeedsLock(string a, string b) => _cuts.Contains(KeyOf(a, b));

    private MemoryPair[] PairsBetween_NeedsLock(string a, string b) =>
        [.. _pairs.Where(pair => KeyOf(pair.From, pair.Address.Host) == KeyOf(a, b))];
}
