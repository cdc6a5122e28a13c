using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>An operator's requests to a running node, which may fail without failing the run.</summary>
internal sealed class AdminRequests(RunLog log)
{
    internal async Task TakeSnapshotAsync(SimulatedNode node, GraftNode running)
    {
        log.Trace(node.Name, "is asked to take a snapshot");
        try
        {
            log.Trace(node.Name, $"took a snapshot up to {await running.Group().TakeSnapshotAsync()}");
        }
#pragma warning disable CA1031 // Errors such as a full disk only fail this request.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            log.Trace(node.Name, $"snapshot failed: {exception.Message}");
        }
    }

    internal async Task TransferAsync(SimulatedNode node, GraftNode leader)
    {
        log.Trace(node.Name, "starts a leadership transfer");
        try
        {
            TransferResult result = await leader.Group().TransferLeadershipAsync();
            log.Trace(node.Name, $"leadership transfer finished: {result}");
            log.Mark(NodeMark.HandedOver);
        }
        catch (RejectedException rejected)
        {
            log.Trace(node.Name, $"leadership transfer rejected: {rejected.Message}");
        }
        catch (UnknownOutcomeException unknown)
        {
            // Another node had become leader, received the request and didn't respond.
            log.Trace(node.Name, $"leadership transfer outcome unknown: {unknown.Message}");
        }
    }
}
