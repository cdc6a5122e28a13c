using Graft.Tests.Support;

namespace Graft.Coordination.Tests;

/// <summary>A caller that delays responses or reports a command's outcome as unknown.</summary>
internal sealed class LateCaller(ICoordinationCaller caller, WorldContext world) : ICoordinationCaller
{
    public int CommandBytesMax => caller.CommandBytesMax;

    /// <summary>The delay added to write responses.</summary>
    internal TimeSpan Late { get; set; }

    /// <summary>
    /// If set, the next command fails at once with an unknown outcome and is executed after this delay.
    /// </summary>
    internal TimeSpan? Doubt { get; set; }

    public async ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        if (Doubt is { } doubt)
        {
            Doubt = null;
            _ = DeliverAsync(command, doubt);
            throw new UnknownOutcomeException("It's on its way.", default);
        }

        WriteResult result = await caller.WriteAsync(command, cancellation);
        await world.DelayAsync(Late);
        return result;
    }

    public ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => caller.QueryAsync(query, consistency, timeout, cancellation);

    private async Task DeliverAsync(ReadOnlyMemory<byte> command, TimeSpan after)
    {
        await world.DelayAsync(after);
        await caller.WriteAsync(command, CancellationToken.None);
    }
}
