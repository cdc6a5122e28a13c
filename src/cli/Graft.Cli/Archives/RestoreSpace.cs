using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Checks that every node with data has the disk space for a restore (docs/reference/restores.md).</summary>
internal sealed class RestoreSpace
{
    private readonly (string Name, long Needed, long? Available, bool IsVoter)[] _nodes;

    private RestoreSpace((string Name, long Needed, long? Available, bool IsVoter)[] nodes) => _nodes = nodes;

    /// <summary>Queries the nodes. A node that doesn't report its space causes a warning.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="connection">The connection to the cluster.</param>
    /// <param name="bytes">The size of the restored data.</param>
    /// <param name="applicationBytes">The size of the current data under <c>graft run</c>; otherwise null.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <exception cref="FailureException">A voter has too little space.</exception>
    internal static async Task<RestoreSpace> CheckAsync(
        Invocation run,
        Connection connection,
        long bytes,
        long? applicationBytes,
        CancellationToken cancellation
    ) => Check(run, await QueryNodesAsync(run, connection, cancellation), bytes, applicationBytes);

    /// <summary>Queries the nodes that store data. The report of a node that doesn't respond is empty.</summary>
    internal static async Task<(string Name, NodeVitals Vitals, bool IsVoter)[]> QueryNodesAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        MembersView view = await connection.ListMembersAsync(cancellation);
        return await Task.WhenAll(view.Members.Where(static each => !each.Member.IsWitness).Select(MeasureAsync));

        async Task<(string, NodeVitals, bool)> MeasureAsync(MemberView member)
        {
            NodeVitals vitals = await QueryAsync(run, member.Address, cancellation);
            string name = member.Name.Length > 0 ? member.Name : $"{member.Member.Id}";
            return (name, vitals, member.Member.IsVoter);
        }
    }

    /// <summary>Like <see cref="CheckAsync"/>, for the result of <see cref="QueryNodesAsync"/>.</summary>
    /// <exception cref="FailureException">A voter has too little space.</exception>
    internal static RestoreSpace Check(
        Invocation run,
        (string Name, NodeVitals Vitals, bool IsVoter)[] nodes,
        long bytes,
        long? applicationBytes
    ) =>
        Evaluate(
            run,
            bytes,
            [
                .. from node in nodes
                select (
                    node.Name,
                    NeededBy(node.Vitals, bytes, applicationBytes),
                    AvailableOn(node.Vitals),
                    node.IsVoter
                ),
            ]
        );

    /// <summary>Checks the nodes' figures. A learner only causes a warning, because commits don't need it.</summary>
    /// <exception cref="FailureException">A voter has too little space.</exception>
    internal static RestoreSpace Evaluate(
        Invocation run,
        long bytes,
        (string Name, long Needed, long? Available, bool IsVoter)[] nodes
    )
    {
        string[] shortages = ListShortages(ofVoters: true);
        if (shortages.Length > 0)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"not enough disk space to restore {Words.Bytes(bytes)}")
                {
                    Facts = [.. shortages],
                    Outcome = Outcome.NotApplied,
                    Hints = ["free or add disk space, or restore into a new cluster"],
                }
            );
        }

        foreach ((string name, _, _, _) in nodes.Where(static node => node.Available is null))
        {
            run.Inform($"warning: {name} didn't report its disk space, so it wasn't checked");
        }

        foreach (string shortage in ListShortages(ofVoters: false))
        {
            run.Terminal.Error.WriteLine(
                $"warning: the learner {PlainText.Of(shortage)}, so it may fall behind until you add disk space"
            );
        }

        return new RestoreSpace(nodes);

        string[] ListShortages(bool ofVoters) =>
            [
                .. from node in nodes
                where node.IsVoter == ofVoters && node.Available < node.Needed
                select $"{node.Name} needs {Words.Bytes(node.Needed)}, and has "
                    + $"{Words.Bytes(node.Available ?? 0)} available",
            ];
    }

    /// <summary>Returns the plan's line about disk space.</summary>
    internal string Describe() =>
        _nodes.Count(static node => node.Available < node.Needed) is > 0 and int small
            ? $"  disk space is insufficient on {Words.Count(small, "learner")}\n"
        : _nodes.Count(static node => node.Available is null) is > 0 and int unknown
            ? $"  disk space was not checked on {unknown} of {Words.Count(_nodes.Length, "node")}\n"
        : "  disk space is sufficient on all nodes\n";

    internal void Write(Utf8JsonWriter json)
    {
        json.WriteStartArray("disks");
        foreach ((string name, long needed, long? available, _) in _nodes)
        {
            json.WriteStartObject();
            json.WriteString("node", name);
            json.WriteNumber("neededBytes", needed);
            if (available is { } known)
            {
                json.WriteNumber("availableBytes", known);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    // Effects replication needs the log, the new database, and first the upload and then a snapshot. Statement
    // replication also stores the upload in the old database, and copies the new one for a snapshot. An application
    // has its own files as well, but only the differences are replicated.
    private static long NeededBy(NodeVitals node, long bytes, long? applicationBytes) =>
        applicationBytes is { } current ? bytes + (4 * Math.Max(0, bytes - current))
        : node.ReplicatesEffects == false ? 5 * bytes
        : 3 * bytes;

    // A node can reclaim much more than is free. Its growth limit includes that space, and allows for three copies of
    // new data and one more of the current data (DiskBudget.StateBytesMax).
    private static long? AvailableOn(NodeVitals node) =>
        node is not { DiskFree: { } free, DiskSize: { } size } ? null
        : node.DiskGrowth is not { } growth ? free + (node.LogBytes ?? 0)
        : Math.Max(free - DiskBudget.ReserveOf(size), (3 * growth) + (node.DatabaseBytes ?? 0));

    private static async Task<NodeVitals> QueryAsync(Invocation run, string address, CancellationToken cancellation)
    {
        try
        {
            return address.Length == 0
                ? new()
                : (
                    await NodeReport.QueryAsync(run, NodeAddress.Parse(address), run.Timeout, false, cancellation)
                ).Vitals;
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            return new();
        }
    }
}
