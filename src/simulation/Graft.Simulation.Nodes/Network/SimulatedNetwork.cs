using Graft.Consensus;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Simulated hosts and the links between them. Each direction has its own latency, and can be cut, reset or clogged
/// (data is held back for a while).
/// </summary>
/// <remarks>
/// As with TCP, a connection's bytes arrive in order or not at all. The stream is split into chunks at random points.
/// </remarks>
internal sealed class SimulatedNetwork(WorldLoop loop, SeededRandom random, SimulatedNetworkOptions options)
{
    private readonly SortedDictionary<string, SimulatedListener> _listeners = new(StringComparer.Ordinal);
    private readonly SortedDictionary<(string From, string To), TimeSpan> _latencies = [];
    private readonly SortedDictionary<(string From, string To), long> _clogs = [];
    private readonly SortedSet<(string From, string To)> _cuts = [];
    private readonly SortedSet<string> _dark = new(StringComparer.Ordinal);
    private readonly List<SimulatedCable> _cables = [];
    private TaskCompletionSource _changed = new();

    internal SeededRandom Random => random;

    internal SimulatedNetworkOptions Options => options;

    /// <summary>Whether random delays are disabled, so that every link has its base latency.</summary>
    internal bool IsCalm { get; set; }

    /// <summary>The number of connections that are still open.</summary>
    internal int OpenConnections => _cables.Count;

    internal INetwork At(string host) => new SimulatedHost(this, host);

    /// <summary>Blocks one direction of a link. Data in transit waits, and arrives when the link is healed.</summary>
    internal void Cut(string from, string target) => _cuts.Add((from, target));

    internal void Heal(string from, string target)
    {
        _cuts.Remove((from, target));
        Change();
    }

    internal void HealAll()
    {
        _cuts.Clear();
        _clogs.Clear();
        Change();
    }

    /// <summary>Holds data sent in one direction for a period, then delivers it in a burst.</summary>
    internal void Clog(string from, string target, TimeSpan length) => _clogs[(from, target)] = loop.Now + length.Ticks;

    /// <summary>Resets all connections between two hosts on both sides, discarding data in transit.</summary>
    internal void Reset(string a, string b)
    {
        foreach (SimulatedCable cable in _cables.Where(cable => cable.IsBetween(a, b)).ToArray())
        {
            cable.Reset();
        }
    }

    /// <summary>Drops the connections on one side only, leaving them half-open.</summary>
    internal void Forget(string host, string other)
    {
        foreach (SimulatedCable cable in _cables.Where(cable => cable.IsBetween(host, other)).ToArray())
        {
            cable.Forget(host);
        }
    }

    /// <summary>Closes a host's listeners and connections after the host's process has exited.</summary>
    /// <param name="host">The host.</param>
    /// <param name="isDark">
    /// Whether the whole machine is down, so that peers are not notified and connection attempts hang.
    /// </param>
    internal void Lose(string host, bool isDark)
    {
        if (isDark)
        {
            _dark.Add(host);
        }

        foreach (
            SimulatedListener listener in _listeners.Values.Where(listener => listener.Address.Host == host).ToArray()
        )
        {
            listener.Close();
        }

        foreach (SimulatedCable cable in _cables.Where(cable => cable.Touches(host)).ToArray())
        {
            cable.LoseEnd(host);
        }
    }

    /// <summary>
    /// Brings a host back up. A restarted host has no record of earlier connections, so they are reset.
    /// </summary>
    internal void Return(string host)
    {
        _dark.Remove(host);
        Change();
        foreach (SimulatedCable cable in _cables.Where(cable => cable.Touches(host)).ToArray())
        {
            cable.Reset();
        }
    }

    internal bool IsDark(string host) => _dark.Contains(host);

    /// <summary>Whether data sent in this direction now would be delivered normally.</summary>
    internal bool IsOpen(string from, string target) =>
        !_cuts.Contains((from, target))
        && _clogs.GetValueOrDefault((from, target)) <= loop.Now
        && !_dark.Contains(target);

    /// <summary>Waits for the transit time between two hosts, including any time for which the link is cut.</summary>
    internal async Task TravelAsync(string from, string target, CancellationToken cancellation)
    {
        await Task.Delay(Draw(from, target), loop.Root.Time, cancellation);
        while (_cuts.Contains((from, target)) || _dark.Contains(target))
        {
            await _changed.Task.WaitAsync(cancellation);
        }
    }

    internal async ValueTask<IConnection> ConnectAsync(string from, NodeAddress address, CancellationToken cancellation)
    {
        await TravelAsync(from, address.Host, cancellation);
        bool isListening = _listeners.ContainsKey(address.ToString());
        await TravelAsync(address.Host, from, cancellation);
        if (!isListening || !_listeners.TryGetValue(address.ToString(), out SimulatedListener? listener))
        {
            throw new IOException($"Connection refused: nothing is listening on {address}.");
        }

        var cable = new SimulatedCable(this, from, address);
        _cables.Add(cable);
        cable.Start(loop.Root);
        listener.Offer(cable.Accepted);
        return cable.Dialed;
    }

    internal SimulatedListener Listen(NodeAddress address)
    {
        var listener = new SimulatedListener(this, address);
        return _listeners.TryAdd(address.ToString(), listener)
            ? listener
            : throw new IOException($"Address {address} is already in use.");
    }

    internal void Remove(SimulatedListener listener) => _listeners.Remove(listener.Address.ToString());

    internal void Remove(SimulatedCable cable) => _cables.Remove(cable);

    /// <summary>Starts a network operation as a separate work item of the simulation loop.</summary>
    internal void Begin(Func<Task> begin) => loop.Root.Start(begin);

    private TimeSpan Draw(string from, string target)
    {
        if (!_latencies.TryGetValue((from, target), out TimeSpan usual))
        {
            usual = random.Next(TimeSpan.Zero, options.LatencyMax);
            _latencies.Add((from, target), usual);
        }

        bool isSlow = random.Chance(options.SlowPerMille) && !IsCalm;
        TimeSpan latency = isSlow ? random.Next(usual, usual + options.SlowMax) : usual;
        long clogged = _clogs.GetValueOrDefault((from, target)) - loop.Now;
        return clogged > latency.Ticks ? new TimeSpan(clogged) : latency;
    }

    private void Change()
    {
        TaskCompletionSource changed = _changed;
        _changed = new TaskCompletionSource();
        changed.SetResult();
    }
}
