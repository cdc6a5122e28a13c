using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Guide.Tests;

static class Requests
{
    public static async Task ProposeAsync(IRaftNode<Counter, Add, long> node, CancellationToken cancellationToken)
    {
        long total = await node.ProposeAsync(new Add(5), cancellationToken);
    }

    public static async Task ResolveAsync(IRaftNode<Counter, Add, long> node, CancellationToken cancellationToken)
    {
        try
        {
            await node.ProposeAsync(new Add(5), cancellationToken);
        }
        catch (UnknownOutcomeException unknown)
        {
            // Returns if the command took effect. Throws RejectedException if it didn't.
            await node.ResolveAsync(unknown.Write, cancellation: cancellationToken);
        }
    }

    public static async Task<WriteResult<long>> RetryAsync(IRaftNode<Counter, Add, long> node)
    {
        ulong session = await node.OpenSessionAsync(lifetime: TimeSpan.FromMinutes(10));
        var options = new WriteOptions { Session = session, Sequence = 1 };
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await node.WriteAsync(new Add(5), options);
            }
            catch (UnknownOutcomeException) when (attempt < 5)
            {
                // The retry has the same sequence number, so the command is applied at most once.
            }
        }
    }

    public static async Task ReadAsync(IRaftNode<Counter, Add, long> node)
    {
        long current = await node.ReadAsync(counter => counter.Total);
        long recent = await node.ReadAsync(counter => counter.Total, ReadConsistency.Bounded(TimeSpan.FromSeconds(5)));
    }

    public static async Task ReadOwnWriteAsync(IRaftNode<Counter, Add, long> node)
    {
        WriteResult<long> written = await node.WriteAsync(new Add(5));
        long total = await node.ReadAsync(counter => counter.Total, ReadConsistency.AtLeast(written.Index));
    }

    public static async Task ReadCopyAsync(IRaftNode<Bank, BankCommand, Receipt> node)
    {
        // Wrong: the caller enumerates the keys while Apply adds accounts.
        IEnumerable<string> live = await node.ReadAsync(bank => bank.Balances.Keys);

        // Right: the delegate makes a copy while no command is running.
        string[] accounts = await node.ReadAsync(bank => bank.Balances.Keys.ToArray());
    }

    public static async Task SnapshotAsync(GraftGroup group)
    {
        EntryId last = await group.TakeSnapshotAsync();
        Console.WriteLine($"The snapshot contains the log up to index {last.Index}.");
    }

    public static async Task ExplainAsync(RaftNode<Counter, Add, long> counter)
    {
        GraftNode node = await counter.StartedAsync();
        GraftGroup group = node.Group();
        Console.WriteLine((await node.StatusAsync()).Explain());
    }

    public static async Task RemoveAsync(GraftGroup group, NodeId id)
    {
        MembersView members = await group.Roster.ListAsync();
        var request = new MembersRequest(MembershipChange.None.Remove(id), members.Index);
        MembersPlan plan = await group.Roster.PlanAsync(request);
        if (plan.IsRefused)
        {
            throw plan.ToException();
        }

        await group.Roster.ChangeAsync(request);
    }

    public static async Task FindLostAsync(GraftNode node)
    {
        MembersView view = await node.Group().Roster.ListAsync();
        foreach (MemberView member in view.Members.Where(member => !member.IsReachable))
        {
            Console.WriteLine($"{member.Node} at {member.Address} has not responded for {member.SilentFor}.");
        }
    }

    public static async Task RemoveEverywhereAsync(GraftNode node, NodeId id)
    {
        await node.ChangeMembersAsync(new MembersRequest(MembershipChange.None.Remove(id)), TimeSpan.FromMinutes(1));
    }

    public static void Recover()
    {
        RecoveryPlan recovery = ClusterRecovery.Plan([new FileDisk("/mnt/node1"), new FileDisk("/mnt/node2")]);
        Console.WriteLine($"These nodes must stay off: {string.Join(", ", recovery.LostMembers)}");
        if (recovery.IsNeeded)
        {
            recovery.Apply();
        }
    }

    public static async Task LeadAsync(GraftGroup group, Func<CancellationToken, Task> doWork, CancellationToken stop)
    {
        while (true)
        {
            CancellationToken leadership = await group.LeadAsync(stop);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(leadership, stop);
            try
            {
                await doWork(linked.Token);
                return;
            }
            catch (OperationCanceledException) when (leadership.IsCancellationRequested)
            {
                // This node is no longer the leader. Wait until it leads again.
            }
        }
    }

    public static async Task TransferAsync(GraftGroup group, NodeId target)
    {
        TransferResult result = await group.TransferLeadershipAsync(target);
        if (result.Outcome != TransferOutcome.Succeeded)
        {
            Console.WriteLine($"{target} didn't become the leader: {result.Outcome}");
        }
    }
}
