using System.IO.Pipelines;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>One end of a <see cref="SimulatedCable"/>.</summary>
internal sealed class SimulatedConnection(
    SimulatedCable cable,
    SimulatedHalfConnection incoming,
    SimulatedHalfConnection outgoing,
    string remoteName
) : IConnection
{
    public PipeReader Input => incoming.Reader;

    public PipeWriter Output => outgoing.Writer;

    public string RemoteName => remoteName;

    public IReadOnlyList<string> PeerNames => [];

    /// <summary>Whether this endpoint is closed. The peer may not have been notified yet.</summary>
    internal bool IsOver { get; private set; }

    public void Abort()
    {
        if (!IsOver)
        {
            End(isLate: false);
            cable.NotifyPeer(this);
        }
    }

    public ValueTask DisposeAsync()
    {
        Abort();
        return ValueTask.CompletedTask;
    }

    /// <param name="isLate">
    /// Whether data that has arrived or is still in transit remains readable after the close.
    /// </param>
    internal void End(bool isLate)
    {
        if (IsOver)
        {
            return;
        }

        IsOver = true;
        outgoing.EndSender();
        if (!isLate)
        {
            incoming.EndReceiver();
        }
    }
}
