using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>A simulated connection: both endpoints and the two directions between them.</summary>
internal sealed class SimulatedCable : IDisposable
{
    private readonly SimulatedNetwork _network;
    private readonly string _from;
    private readonly string _target;
    private readonly SimulatedHalfConnection _forward;
    private readonly SimulatedHalfConnection _backward;
    private readonly CancellationTokenSource _over = new();
    private readonly CancellationToken _isOver;

    internal SimulatedCable(SimulatedNetwork network, string from, NodeAddress address)
    {
        (_network, _from, _target) = (network, from, address.Host);
        _isOver = _over.Token;
        _forward = new SimulatedHalfConnection(network, from, address.Host);
        _backward = new SimulatedHalfConnection(network, address.Host, from);
        Dialed = new SimulatedConnection(this, _backward, _forward, address.ToString());
        Accepted = new SimulatedConnection(this, _forward, _backward, from);
    }

    internal SimulatedConnection Dialed { get; }

    internal SimulatedConnection Accepted { get; }

    internal void Start(SimulatedProcess root)
    {
        root.Start(() => _forward.PumpAsync(_isOver));
        root.Start(() => _backward.PumpAsync(_isOver));
    }

    internal bool Touches(string host) => _from == host || _target == host;

    internal bool IsBetween(string a, string b) => (_from == a && _target == b) || (_from == b && _target == a);

    internal void Reset()
    {
        Dialed.End(isLate: false);
        Accepted.End(isLate: false);
        Dispose();
    }

    /// <summary>Closes the endpoint at one host without notifying the other.</summary>
    internal void Forget(string host)
    {
        (SimulatedConnection lost, SimulatedConnection other) = _from == host ? (Dialed, Accepted) : (Accepted, Dialed);
        lost.End(isLate: false);
        if (other.IsOver)
        {
            Dispose();
        }
    }

    /// <summary>
    /// Handles the death of the process at one endpoint. The peer is notified, unless the whole machine went down.
    /// </summary>
    internal void LoseEnd(string host)
    {
        if (_network.IsDark(host))
        {
            Forget(host);
        }
        else
        {
            (_from == host ? Dialed : Accepted).Abort();
        }
    }

    /// <summary>Notifies the peer, after a network delay, that an endpoint was closed.</summary>
    internal void NotifyPeer(SimulatedConnection closed)
    {
        (SimulatedConnection other, SimulatedHalfConnection direction) =
            closed == Dialed ? (Accepted, _forward) : (Dialed, _backward);
        if (other.IsOver)
        {
            Dispose();
            return;
        }

        bool isInOrder = _network.Random.Chance(500);
        _network.Begin(() => NotifyAsync(other, direction, isInOrder));
    }

    /// <summary>Releases the connection once both endpoints are closed.</summary>
    public void Dispose()
    {
        _network.Remove(this);
        if (!_isOver.IsCancellationRequested)
        {
            _over.Cancel();
            _over.Dispose();
        }
    }

    private async Task NotifyAsync(SimulatedConnection other, SimulatedHalfConnection direction, bool isInOrder)
    {
        try
        {
            if (isInOrder)
            {
                await direction.DrainedAsync();
            }

            await _network.TravelAsync(direction.From, direction.Target, _isOver);
        }
        catch (OperationCanceledException)
        {
            return;
        }

        other.End(isLate: false);
        Dispose();
    }
}
