using Graft.Network;

namespace Graft;

/// <summary>A group's sessions, for the front ends that serve several accounts.</summary>
internal readonly struct GroupSessions(GroupActor actor)
{
    internal WriteOrigin Origin => actor.Origin;

    /// <summary>Opens a session that only the given account may use.</summary>
    internal ValueTask<ulong> OpenForAsync(string? account, TimeSpan lifetime) =>
        OpenAsync(Origin.OwnerOf(account), lifetime);

    /// <summary>Opens a session in which this node numbers the writes of any account.</summary>
    internal ValueTask<ulong> OpenOwnAsync(TimeSpan lifetime) => OpenAsync(Origin.Nodes, lifetime);

    internal async ValueTask<ulong> OpenAsync(ulong owner, TimeSpan lifetime)
    {
        CallerContext.Leave();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(lifetime, TimeSpan.Zero);
        WriteResult opened = await actor.WriteAsync(
            WriteForm.OpenSession,
            BitConverter.GetBytes(lifetime.Ticks),
            new WriteOptions { Sequence = owner },
            CancellationToken.None
        );
        return opened.Index.Value;
    }

    /// <summary>Throws unless an account may write in a session over HTTP or gRPC.</summary>
    /// <inheritdoc cref="WriteOrigin.DemandSession" path="/exception"/>
    internal void Demand(ulong session, string? account)
    {
        // Only nodes and native clients create single-write sessions, whose IDs don't name an account.
        if (SingleWrite.Is(session))
        {
            throw WriteOrigin.CreateRefusal(session);
        }

        Origin.DemandSession(session, account);
    }

    /// <inheritdoc cref="WriteResolver.IsSettledAsync"/>
    internal ValueTask<bool> IsSettledAsync(WriteOptions write, CancellationToken cancellation) =>
        actor.IsSettledAsync(write, cancellation);
}
