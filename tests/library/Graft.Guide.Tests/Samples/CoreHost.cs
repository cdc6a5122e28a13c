using Graft.Consensus;

namespace Graft.Guide.Tests;

static class CoreHost
{
    public static RaftCore CommitOneEntry()
    {
        var now = new Instant(0);
        var options = new RaftOptions
        {
            Cluster = new ClusterId(1),
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Seed = 42,
        };
        var core = new RaftCore(options, RestoredState.Founding(Membership.Of(1)), now);
        Drain();

        // Advance the clock until the only voter has elected itself.
        while (core.Role != Role.Leader)
        {
            now = Instant.Later(now, core.NextDeadline);
            core.Tick(now);
            Drain();
        }

        // The core needs only the command's size. The host stores the bytes under proposal.First.
        byte[] command = "hello"u8.ToArray();
        Proposal proposal = core.Propose([command.Length], now);
        Drain();
        Console.WriteLine($"Committed: {proposal.IsAppended && core.CommitIndex >= proposal.Last.Index}");

        void Drain()
        {
            for (Ready ready = core.TakeReady(now); !ready.IsEmpty; ready = core.TakeReady(now))
            {
                // A real host encodes ready.OwnEntries and sends ready.Messages here.
                if (ready.Persist is { } request)
                {
                    // A real host writes the request and waits for fsync before it makes this call.
                    core.Persisted(request.Receipt, now);
                }
            }
        }

        return core;
    }
}
