using Graft.Run.Files;
using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>Sends page log commands to the nodes of a simulation.</summary>
internal sealed class DialoguePageWriter(MultiStepClient client) : IPageWriter
{
    private const int TriesMax = 20;

    // Small, so that many transactions span several entries.
    public int CommandBytesMax => 2_000;

    public bool IsLeader => false;

    /// <summary>The simulation's name for the last command.</summary>
    internal string LastName { get; private set; } = "";

    /// <summary>Whether the last command was refused because a disk is full.</summary>
    internal bool IsDiskFull { get; private set; }

    public async ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await client.WriteAsync(command, name => LastName = name);
            }
            catch (OverloadedException busy)
            {
                // Wait here, on the simulated clock.
                await client.PauseAsync(busy.RetryAfter);
            }
            catch (RejectedException refused)
            {
                IsDiskFull = refused.Reason == RejectReason.DiskFull;
                throw;
            }
        }
    }

    public async ValueTask<WriteResult> ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        for (int tries = 0; tries < TriesMax; tries++)
        {
            try
            {
                return await WriteAsync(command, cancellation);
            }
            catch (GraftException failed) when (failed is RejectedException or UnknownOutcomeException)
            {
                await client.PauseAsync(TimeSpan.FromMilliseconds(20));
            }
        }

        throw new OperationCanceledException("No attempt to forward the command succeeded.");
    }
}
